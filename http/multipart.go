package httpapi

import (
	"bytes"
	"errors"
	"io"
	"mime/multipart"
	"net/url"
)

// parseMultipart reads the fields of a form. No route takes a file, so one counts as a field.
func parseMultipart(body []byte, boundary string) (map[string]any, error) {
	if boundary == "" {
		return nil, errBodyMalformed
	}
	values := url.Values{}
	reader := multipart.NewReader(bytes.NewReader(body), boundary)
	for range maxValues {
		part, err := reader.NextPart()
		if errors.Is(err, io.EOF) {
			return formParams(values), nil
		}
		if err != nil {
			return nil, errBodyMalformed
		}
		if part.FormName() == "" {
			continue
		}
		value, err := io.ReadAll(part) // bounded by the body's own limit
		if err != nil {
			return nil, errBodyMalformed
		}
		values.Add(part.FormName(), string(value))
	}
	return nil, errBodyTooMany
}
