// What the firewall changes about the inspection of XML bodies.
package main

import (
	"bytes"
	"encoding/xml"
	"io"
	"regexp"
	"strings"
	_ "unsafe" // for go:linkname

	"github.com/corazawaf/coraza/v3/experimental/plugins/plugintypes"
	"github.com/corazawaf/coraza/v3/internal/bodyprocessors"
)

// Keys of the variable XML. Coraza refuses a rule that selects namespacesKey, so only rules on all of XML see namespaces.
const (
	textsKey      = "/*"
	attributesKey = "//@*"
	namespacesKey = "//xmlns"
)

// Edits a file of the core rules, so that the rules against Java attacks inspect all of XML. That includes namespaces,
// because a namespace can name a class for XSLT to call.
func withXMLNamespaces(file string, rules []byte) []byte {
	if !strings.HasSuffix(file, "-ATTACK-JAVA.conf") {
		return rules
	}
	return bytes.ReplaceAll(rules, []byte("XML:/*|XML://@*"), []byte("XML"))
}

// Coraza counts every text and attribute against `SecArgumentsLimit`. An ordinary SOAP message can have thousands.
const xmlValuesPerArgument = 10

type xmlProcessor struct{ plugintypes.BodyProcessor }

// Coraza's private reader of XML. With `mayEndEarly`, it returns the values of a truncated document.
//
//go:linkname readXMLCut github.com/corazawaf/coraza/v3/internal/bodyprocessors.readXMLCut
func readXMLCut(reader io.Reader, maxDepth, limit int, mayEndEarly bool) (attributes, texts []string, hasMore bool, err error)

func (processor xmlProcessor) ProcessRequest(reader io.Reader, variables plugintypes.TransactionVariables, options plugintypes.BodyProcessorOptions) error {
	document, err := io.ReadAll(reader)
	if err != nil {
		return err
	}
	options.ArgumentLimit *= xmlValuesPerArgument
	values := variables.RequestXML()
	err = processor.BodyProcessor.ProcessRequest(bytes.NewReader(document), variables, options)
	if err != nil {
		// Coraza drops all values of a malformed document. With `uninspected: pass` such a document reaches the server, as
		// does a document that the filter has cut at `maxBodySize`, so the rules must still see the values that can be read.
		attributes, texts, _, _ := readXMLCut(bytes.NewReader(document), options.RequestBodyRecursionLimit, options.ArgumentLimit, true)
		values.Set(attributesKey, attributes)
		values.Set(textsKey, texts)
	}
	// Counting namespaces has no limit of its own, so it needs a document whose number of values is within the limit.
	if count := len(values.Get(attributesKey)); count == 0 || count+len(values.Get(textsKey)) >= options.ArgumentLimit {
		return err
	}
	// ModSecurity does not take namespace declarations for attributes, but Coraza does. The core rules would refuse ordinary
	// namespaces, such as that of XHTML, or that of a SOAP service that was written on localhost.
	declared := countNamespaces(bytes.NewReader(document))
	var attributes, namespaces []string
	for _, value := range values.Get(attributesKey) {
		if declared[value] > 0 {
			declared[value]--
			namespaces = append(namespaces, value)
		} else {
			attributes = append(attributes, value)
		}
	}
	values.Set(attributesKey, attributes)
	values.Set(namespacesKey, namespaces)
	return err
}

var plainURI = regexp.MustCompile(`^(?:https?://|urn:)[\w:/.#-]+$`)

// How often each plain URI is declared as a namespace. A declaration with any other value counts as an attribute.
func countNamespaces(document io.Reader) map[string]int {
	counts := map[string]int{}
	decoder := xml.NewDecoder(document)
	for token, err := decoder.RawToken(); err == nil; token, err = decoder.RawToken() {
		element, _ := token.(xml.StartElement)
		for _, attribute := range element.Attr {
			if (attribute.Name.Space == "xmlns" || attribute.Name == xml.Name{Local: "xmlns"}) && plainURI.MatchString(attribute.Value) {
				counts[attribute.Value]++
			}
		}
	}
	return counts
}

func init() {
	// Coraza closes the elements in this list at once, as HTML does. The `</param>` of XML-RPC would then be malformed.
	xml.HTMLAutoClose = nil
	stock, err := bodyprocessors.GetBodyProcessor("xml")
	if err != nil {
		panic(err)
	}
	bodyprocessors.RegisterBodyProcessor("xml", func() plugintypes.BodyProcessor { return xmlProcessor{stock} })
}
