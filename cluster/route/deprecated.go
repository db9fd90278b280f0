package route

// Deprecated: Use Direction.
type Side = Direction

// Deprecated: Use Responses.
const Answers = Responses

// Deprecated: Use SchemaProvider.
type Formed = SchemaProvider

// Deprecated: Use DocumentInfo.
type About = DocumentInfo

// Deprecated: Use OpenAPI.
func Describe(info DocumentInfo, routes []*Route) []byte { return OpenAPI(info, routes) }

// Deprecated: Use HasParameter.
func (r *Route) Takes(name string) bool { return r.HasParameter(name) }

// Deprecated: Use BodyLimit.
func (r *Route) Limit(defaultLimit int64) int64 { return r.BodyLimit(defaultLimit) }

// Deprecated: Use NoAuth.
const Open = NoAuth

// Deprecated: Use AnyRole.
const Anyone = AnyRole
