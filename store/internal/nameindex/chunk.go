package nameindex

import (
	"slices"
	"unsafe"

	"github.com/eider-dns/eider/store/internal/btree"
)

// A large index has millions of small buckets. If each were an allocation, Go's garbage collector
// would have to mark them all. So a *chunk* stores 64 buckets in one allocation, its *block*, and a
// *directory* points to 64 chunks. [Index.dirs] lists the directories.
//
// Queries may be reading a block, so a changed bucket is not written there. It stays *loose*, in an
// allocation of its own, until the chunk is *packed*: all its buckets are copied to a new block.

const (
	// chunkSize is the number of buckets per chunk, and dirSize the number of chunks per directory.
	// A changed name copies a chunk without its block. A commit also copies the directories that it
	// changes, and their list; a million names need a hundred directories.
	chunkSize = 64
	dirSize   = 64
	// bucketAlignment keeps the head of a bucket with up to five entries within one cache line.
	bucketAlignment = 32
	// maxLoose is the number of loose buckets above which a chunk is packed. Their old versions
	// occupy the block until then. A lower limit would copy blocks more often.
	maxLoose = 8
	// emptyAt is the offset in a block that all its buckets without entries share.
	emptyAt = bucketAlignment / 2
)

// chunk holds consecutive buckets. Each is either in its block or loose. A published block is
// immutable.
type chunk struct {
	generation uint64  // the generation that may modify it in place
	block      []byte  // starts with a bucket of zero bytes
	loose      []*byte // the loose buckets; none points into a block, which it would keep alive
	// The offset of each bucket in block, 0 for an unused one, or the complement of its index in loose.
	at [chunkSize]int32
}

// unusedBlock is the block of a new chunk.
var unusedBlock [bucketAlignment]byte

// directory holds pointers to chunks, nil after the last one.
type directory struct {
	generation uint64 // as in chunk
	chunks     [dirSize]*chunk
}

// head returns a pointer to the start of bucket i.
func (c *chunk) head(i uint32) *byte {
	at := c.at[i]
	if at < 0 {
		return c.loose[^at]
	}
	return &c.block[at]
}

// allocate replaces all buckets by zeroed space of the given sizes in a new block.
func (c *chunk) allocate(sizes *[chunkSize]int) {
	end := bucketAlignment
	for i, size := range sizes {
		switch size {
		case 0:
			c.at[i] = 0
		case len(emptyBucket):
			c.at[i] = emptyAt
		default:
			c.at[i] = int32(end)
			end += (size + bucketAlignment - 1) &^ (bucketAlignment - 1)
		}
	}
	c.block = make([]byte, btree.RoundToCacheLines(end))
	c.loose = nil
}

// pack copies all buckets to a new block if any is loose.
func (c *chunk) pack() {
	if len(c.loose) == 0 {
		return
	}
	var buckets [chunkSize]bucket
	var sizes [chunkSize]int
	for i := range buckets {
		buckets[i] = bucketAt(c.head(uint32(i)))
		sizes[i] = len(buckets[i])
	}
	c.allocate(&sizes)
	for i, b := range buckets {
		copy(c.block[c.at[i]:], b)
	}
}

// set stores p as the loose bucket with the number b. p must be nil or come from [newBucket].
func (ix *Indexer) set(b uint32, p bucket) {
	c := ix.writableChunk(b)
	i := b % chunkSize
	ix.size += len(p) - len(bucketAt(c.head(i)))
	if at := c.at[i]; at < 0 {
		c.loose[^at] = unsafe.SliceData(p)
		return
	}
	c.at[i] = ^int32(len(c.loose))
	c.loose = append(c.loose, unsafe.SliceData(p))
	if len(c.loose) == maxLoose+1 {
		ix.unpacked = append(ix.unpacked, b/chunkSize)
	}
}

// packChunks packs the chunks in [Indexer.unpacked], the most recent first, until keep of them
// remain.
func (ix *Indexer) packChunks(keep int) {
	for len(ix.unpacked) > max(keep, 0) {
		last := len(ix.unpacked) - 1
		if from := ix.unpacked[last] * chunkSize; from < ix.buckets { // the table may have shrunk
			ix.writableChunk(from).pack()
		}
		ix.unpacked = ix.unpacked[:last]
	}
}

// MoveBuckets replaces the buckets of chunk c with a copy made by move, and reports whether more
// chunks follow.
func (ix *Indexer) MoveBuckets(c int, move func(buckets []byte) []byte) (more bool) {
	from := uint32(c) * chunkSize
	if from < ix.buckets { // the table may have shrunk
		moved := ix.writableChunk(from)
		moved.pack()
		moved.block = move(moved.block)
	}
	return from+chunkSize < ix.buckets
}

// writableChunk returns the chunk of bucket b, copying it unless it belongs to this generation.
func (ix *Indexer) writableChunk(b uint32) *chunk {
	if !ix.dirsCopied {
		ix.dirs = slices.Clone(ix.dirs)
		ix.dirsCopied = true
	}
	at := int(b / (dirSize * chunkSize))
	if at == len(ix.dirs) {
		ix.dirs = append(ix.dirs, &directory{generation: ix.generation})
	}
	s := &ix.dirs[at]
	if (*s).generation != ix.generation {
		copied := **s
		copied.generation = ix.generation
		*s = &copied
	}
	c := &(*s).chunks[b/chunkSize%dirSize]
	switch {
	case *c == nil:
		*c = &chunk{generation: ix.generation, block: unusedBlock[:]}
	case (*c).generation != ix.generation:
		copied := **c
		copied.generation = ix.generation
		copied.loose = append(make([]*byte, 0, len(copied.loose)+1), copied.loose...)
		*c = &copied
	}
	return *c
}
