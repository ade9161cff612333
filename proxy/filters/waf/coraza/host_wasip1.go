// The module's exports, and `@rx` through the host, where it is many times faster than Go's regexp as WebAssembly.
package main

import (
	"errors"
	"runtime"
	"runtime/debug"
	"strings"
	"unsafe"

	"github.com/corazawaf/coraza/v3/experimental/plugins"
	"github.com/corazawaf/coraza/v3/experimental/plugins/plugintypes"
	"github.com/corazawaf/coraza/v3/internal/operators"
)

// Returns the pattern's number, which is the same for equal patterns, or -1 if it is invalid.
//
//go:wasmimport host compile
func hostCompile(pattern string) int32

// Returns 0 without a match. Unless `bounds` is nil, it writes where each group starts and ends, and returns their count.
// With `asBytes`, each byte of the value is one character. Otherwise the value is UTF-8.
//
//go:wasmimport host match
func hostMatch(pattern int32, value string, asBytes bool, bounds unsafe.Pointer) int32

// This file replaces Coraza's `@rx`, which prepares its patterns with these private functions. Calling the same functions
// gives the replacement the fixes of each Coraza release. The build fails if a release removes one of the functions.

//go:linkname pcreSpaceClasses github.com/corazawaf/coraza/v3/internal/operators.pcreSpaceClasses
func pcreSpaceClasses(expression string) string

//go:linkname asciiFold github.com/corazawaf/coraza/v3/internal/operators.asciiFold
func asciiFold(expression string) string

//go:linkname matchesArbitraryBytes github.com/corazawaf/coraza/v3/internal/operators.matchesArbitraryBytes
func matchesArbitraryBytes(expression string) bool

//go:linkname countsMultibyte github.com/corazawaf/coraza/v3/internal/operators.countsMultibyte
func countsMultibyte(expression string) bool

//go:linkname isASCII github.com/corazawaf/coraza/v3/internal/operators.isASCII
func isASCII(value string) bool

//go:wasmimport host overdue
func hostOverdue() int32

//go:wasmimport host reply
func hostReply(json string)

var message []byte

//go:wasmexport reserve
func reserve(length int32) unsafe.Pointer {
	message = make([]byte, length)
	return unsafe.Pointer(unsafe.SliceData(message))
}

//go:wasmexport run
func run() {
	hostReply(string(call(message)))
	// Lets the garbage collector's goroutines run, since nothing preempts this one.
	runtime.Gosched()
}

//go:wasmexport configureCollector
func configureCollector(percent, softLimitBytes int32) {
	debug.SetGCPercent(int(percent))
	debug.SetMemoryLimit(int64(softLimitBytes))
}

const (
	maxCachedValues   = 4096
	maxCachedLength   = 160
	maxCachedPatterns = 1024
)

// For short values, one bit for each pattern that is known not to match. Names of arguments and most headers repeat
// from request to request, so this saves most calls to the host.
var misses = map[string]*[maxCachedPatterns / 8]byte{}

// Coraza captures the whole match and nine groups.
var bounds [2 * 10]int32

var evaluations uint8

type hostPattern struct {
	number int32
	// The pattern has escapes for bytes above 127, so it never reads values as UTF-8.
	readsBytes bool
	// The pattern counts characters, so a value that does not match as UTF-8 is also read as bytes.
	retriesBytes bool
}

// Prepared patterns, by their text in the rule. Preparing parses a pattern several times, which would delay every new
// rule set without this cache.
var patterns = map[string]hostPattern{}

func newHostPattern(options plugintypes.OperatorOptions) (plugintypes.Operator, error) {
	pattern, isKnown := patterns[options.Arguments]
	if !isKnown {
		expression := "(?sm)" + asciiFold(pcreSpaceClasses(options.Arguments))
		if pattern.number = hostCompile(expression); pattern.number < 0 {
			return nil, errors.New("the regular expression is not valid in RE2 syntax")
		}
		pattern.readsBytes = matchesArbitraryBytes(expression)
		pattern.retriesBytes = !pattern.readsBytes && countsMultibyte(expression)
		patterns[strings.Clone(options.Arguments)] = pattern
	}
	return &pattern, nil
}

// Coraza calls this for `!@rx`. A negated rule admits the values that match, so the retry as bytes would admit more values.
func (pattern *hostPattern) CharMatchOnly() { pattern.retriesBytes = false }

func (pattern *hostPattern) Evaluate(tx plugintypes.TransactionState, value string) bool {
	// Most rules have a pattern, so a costly request can be abandoned here without losing the instance.
	if evaluations++; (evaluations == 0 || len(value) > maxCachedLength) && hostOverdue() != 0 {
		panic("the inspection took too long")
	}
	return pattern.matchUnlessCached(tx, value) || (pattern.retriesBytes && !isASCII(value) && pattern.match(tx, value, true))
}

func (pattern *hostPattern) matchUnlessCached(tx plugintypes.TransactionState, value string) bool {
	if len(value) > maxCachedLength || pattern.number >= maxCachedPatterns {
		return pattern.match(tx, value, pattern.readsBytes)
	}
	known := misses[value]
	if known == nil {
		if len(misses) == maxCachedValues {
			clear(misses)
		}
		known = new([maxCachedPatterns / 8]byte)
		misses[strings.Clone(value)] = known
	}
	index, bit := pattern.number/8, byte(1)<<(pattern.number%8)
	if known[index]&bit == 0 && pattern.match(tx, value, pattern.readsBytes) {
		return true
	}
	known[index] |= bit
	return false
}

func (pattern *hostPattern) match(tx plugintypes.TransactionState, value string, asBytes bool) bool {
	if !tx.Capturing() {
		return hostMatch(pattern.number, value, asBytes, nil) > 0
	}
	groups := int(hostMatch(pattern.number, value, asBytes, unsafe.Pointer(&bounds)))
	for group := range groups {
		tx.CaptureField(group, value[bounds[2*group]:bounds[2*group+1]])
	}
	return groups > 0
}

// Coraza's own cache is off, so that no rule of one tenant can affect the rules of another. Rule sets only share the word
// lists of the embedded files, which take most of the memory.
var wordLists = map[[2]string]plugintypes.Operator{}

func sharedWordList(options plugintypes.OperatorOptions) (list plugintypes.Operator, err error) {
	key := [2]string{strings.Join(options.Path, ","), options.Arguments}
	if list = wordLists[key]; list == nil {
		if list, err = operators.Get("pmf", options); err == nil {
			wordLists[key] = list
		}
	}
	return list, err
}

func init() {
	plugins.RegisterOperator("pmFromFile", sharedWordList)
	plugins.RegisterOperator("rx", newHostPattern)
}

func main() {}
