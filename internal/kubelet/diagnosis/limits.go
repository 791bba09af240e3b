package diagnosis

import (
	"context"
	"reflect"

	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
)

// The search counts its work instead of reading a clock, so that a file gets the same explanation on a busy machine. A
// unit of work takes about a nanosecond.
const (
	maxFileWork  = 2_000_000_000 // for building and decoding whole files
	maxValueWork = 2_500_000_000 // for testing edits in the text that a checksum covers

	workPerCandidate    = 40   // building a candidate for one value
	workPerEdit         = 150  // carrying the hash from one edit to the next
	workPerByte         = 3    // copying and hashing text, or checking its syntax
	workPerDecodedByte  = 30   // decoding or printing text
	workPerDecodedValue = 1000 // decoding or printing one Go value
)

// The search keeps several copies and trees of a file. These limits keep their total at about 50 MiB.
const (
	maxFileSize = 2 << 20
	maxTreeSize = 8 << 20  // the estimated memory for one parsed JSON text
	maxDumpSize = 32 << 20 // the estimated memory for a search in a dump

	sizeOfNode        = 200
	sizeOfDumpedValue = 650
	sizeOfDumpedByte  = 220
)

// budget is the work that a part of the search may still do.
type budget struct {
	ctx  context.Context
	left int64
}

func (b *budget) spend(count, workForEach int) { b.left -= int64(count) * int64(workForEach) }

// exhaust gives up the rest of the budget, because the next step would need too much memory.
func (b *budget) exhaust() { b.left = 0 }

// stopped reports whether the budget is used up, or the search was cancelled.
func (b *budget) stopped() bool { return b.left <= 0 || b.ctx.Err() != nil }

// meteredCore charges a budget for each file that it reads.
type meteredCore struct {
	Core
	budget *budget
}

func (c meteredCore) Good(blob []byte) (decides, all bool) {
	c.charge(blob)
	return c.Core.Good(blob)
}

func (c meteredCore) Read(blob []byte) []Version {
	c.charge(blob)
	return c.Core.Read(blob)
}

func (c meteredCore) charge(blob []byte) {
	c.budget.spend(len(blob), workPerDecodedByte)
	c.budget.spend(jsontree.MaxValues(blob)+c.CountCPUs(blob), workPerDecodedValue)
}

// isTooLarge reports whether the trees of a file, or of the JSON that it embeds, would need too much memory.
func isTooLarge(blob []byte) bool {
	if len(blob) > maxFileSize {
		return true
	}
	file, ok := parseIfSmall(blob)
	if !ok {
		return true
	}
	for _, member := range file.Top().Parts {
		if member.Kind != '"' {
			continue
		}
		if _, ok := parseIfSmall([]byte(decodePrefix(blob[member.From+1 : member.To]))); !ok {
			return true
		}
	}
	return false
}

// parseIfSmall parses a JSON text, unless its tree and the paths of its values would exceed maxTreeSize. The paths count
// because each repeats the names above it, which may be long.
func parseIfSmall(text []byte) (_ *jsontree.Tree, ok bool) {
	tree := jsontree.ParseAtMost(text, nil, maxTreeSize/sizeOfNode+1)
	size := 0
	for _, n := range tree.Nodes {
		size += sizeOfNode
		for ; n != nil; n = n.Up {
			size += len(n.Name)
		}
		if size > maxTreeSize {
			return nil, false
		}
	}
	return tree, true
}

// dumpSize estimates the memory for a search in the dump of v. A dump can be much larger than its file, because it prints
// each omitted field, each CPU of a range and each byte of binary data.
func dumpSize(v reflect.Value) int64 {
	size := int64(sizeOfDumpedValue)
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return dumpSize(v.Elem())
	case reflect.Struct:
		for _, field := range v.Fields() {
			size += dumpSize(field)
		}
	case reflect.Map:
		for entry := v.MapRange(); entry.Next(); {
			size += dumpSize(entry.Value())
		}
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			return size + int64(v.Len())*sizeOfDumpedByte
		}
		for i := range v.Len() {
			size += dumpSize(v.Index(i))
		}
	}
	return size
}
