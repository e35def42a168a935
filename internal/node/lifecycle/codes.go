package lifecycle

import "kstorage/internal/errorcode"

// responseError is the nonzero error code of a response.
type responseError int16

func (e responseError) Error() string { return errorcode.Name(int16(e)) }

// codeError returns a response's error code as an error, or nil for 0.
func codeError(code int16) error {
	if code == 0 {
		return nil
	}
	return responseError(code)
}
