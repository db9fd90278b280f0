// The types of the API's responses, for all modules. `make pages` generates the imported file from the OpenAPI document.
import type { components, paths } from '../../../bin/openapi.d.ts';

/** The document allows null for every list, since Go may encode an empty one so. The page handles that where it occurs. */
type WithoutNull<T> = T extends null ? never : T extends object ? { [Key in keyof T]: WithoutNull<T[Key]> } : T;

type Segments<Path> = Path extends `${infer First}/${infer Rest}` ? [First, ...Segments<Rest>] : [Path];

/** The segments of a route, in which a parameter such as {zone} matches any text. */
type Pattern<List> = { [Index in keyof List]: List[Index] extends `{${string}}` ? string : List[Index] };

/** The route that serves a URL. */
type RouteOf<URL> = URL extends `${infer Path}?${string}`
  ? RouteOf<Path>
  : { [Route in keyof paths]: Segments<URL> extends Pattern<Segments<Route>> ? paths[Route] : never }[keyof paths];

type JSONOf<Operation> = [Operation] extends [{ responses: { 200: { content: { 'application/json': infer Body } } } }] ? Body : unknown;

declare global {
  /** The schemas of the OpenAPI document, by name. */
  type API = WithoutNull<components['schemas']>;

  /** The body of a response with status 200. It is unknown unless the URL is a literal or a template that matches a route. */
  type ResponseTo<Method extends string, URL> = WithoutNull<JSONOf<RouteOf<URL>[Lowercase<Method> & keyof RouteOf<URL>]>>;
}
