// What the firewall changes about the inspection of multipart bodies. Coraza sets MULTIPART_STRICT_ERROR if a server might
// read a body differently, and the firewall then responds with 400. Coraza also sets it for some harmless forms that common
// HTTP clients send, so this file clears the flag if those forms are the only reason.
package main

import (
	"bytes"
	"encoding/base64"
	"io"
	"net/url"
	"regexp"
	"strings"

	"github.com/corazawaf/coraza/v3/experimental/plugins/plugintypes"
	"github.com/corazawaf/coraza/v3/internal/bodyprocessors"
	"github.com/corazawaf/coraza/v3/internal/collections"
	"github.com/corazawaf/coraza/v3/internal/corazawaf"
)

type multipartProcessor struct{ plugintypes.BodyProcessor }

// The rules always see the body as it was sent. The copy with plain headers only decides on the flag.
func (processor multipartProcessor) ProcessRequest(reader io.Reader, variables plugintypes.TransactionVariables, options plugintypes.BodyProcessorOptions) error {
	body, err := io.ReadAll(reader)
	if err != nil {
		return err
	}
	// Coraza's limit of 100 files bounds its temporary files, and this build writes none.
	options.UploadFileLimit = 0
	options.Mime = boundaryWithStars.ReplaceAllString(options.Mime, `$1"$2"`)
	err = processor.BodyProcessor.ProcessRequest(bytes.NewReader(body), variables, options)
	strictError := variables.MultipartStrictError().(*collections.Single)
	if err != nil || strictError.Get() != "1" {
		return err
	}
	// A batch of OData has nested parts and is no form. The core rules refuse this media type unless the user allows it.
	if strings.HasPrefix(options.Mime, "multipart/mixed;") {
		strictError.Set("0")
		return nil
	}
	plain := corazawaf.NewTransactionVariables()
	if processor.BodyProcessor.ProcessRequest(withPlainHeaders(body), plain, options) == nil && plain.MultipartStrictError().Get() != "1" {
		strictError.Set("0")
	}
	return nil
}

const (
	disposition = `(?i:content-disposition): form-data`
	plainValue  = `"[^"\\;]*"`
)

var (
	// Handwritten Android clients often use the boundary `*****` without quotes, and put no space before `filename`.
	boundaryWithStars = regexp.MustCompile(`^(multipart/form-data; ?boundary=)(\*[\w*]*)$`)
	tightFileName     = regexp.MustCompile(`^(` + disposition + `); ?(name=` + plainValue + `); ?(filename=` + plainValue + `\r\n)$`)
	// Apache HttpClient and others declare that a part is not encoded.
	identityEncoding = regexp.MustCompile(`^(?i)content-transfer-encoding: (?:7bit|8bit|binary)\r\n$`)
	// Jersey adds the date and size of a file (RFC 2183).
	fileDetails = regexp.MustCompile(`^(` + disposition + `; filename=` + plainValue + `)(?:; modification-date="[\w ,:+]+")?; size=\d+(; name=` + plainValue + `\r\n)$`)
	// .NET sends a file name that is not ASCII twice: in Base64 (RFC 2047), and percent-encoded.
	encodedFileName = regexp.MustCompile(`^(` + disposition + `; name=(?:\w+|` + plainValue + `); filename=)"=\?utf-8\?B\?([\w+/=]+)\?="(; filename\*=utf-8''([\w%.~-]+)\r\n)$`)
)

// Far below the length at which Coraza flags a header, so that no header passes because it became shorter.
const maxPlainHeaderBytes = 2000

func withPlainHeaders(body []byte) io.Reader {
	var plain bytes.Buffer
	for line := range bytes.Lines(body) {
		if len(line) <= maxPlainHeaderBytes && (line[0] == 'C' || line[0] == 'c') {
			plain.WriteString(plainHeader(string(line)))
		} else {
			plain.Write(line)
		}
	}
	return &plain
}

func plainHeader(line string) string {
	if identityEncoding.MatchString(line) {
		return "X-" + line
	}
	if groups := encodedFileName.FindStringSubmatch(line); groups != nil {
		// The rules see the percent-encoded name, so the name in Base64 must not hide another one.
		if name, err := url.PathUnescape(groups[4]); err == nil && base64.StdEncoding.EncodeToString([]byte(name)) == groups[2] {
			return groups[1] + `"file"` + groups[3]
		}
	}
	return fileDetails.ReplaceAllString(tightFileName.ReplaceAllString(line, "$1; $2; $3"), "$1$2")
}

func init() {
	stock, err := bodyprocessors.GetBodyProcessor("multipart")
	if err != nil {
		panic(err)
	}
	bodyprocessors.RegisterBodyProcessor("multipart", func() plugintypes.BodyProcessor { return multipartProcessor{stock} })
}
