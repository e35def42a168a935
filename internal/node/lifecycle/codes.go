package lifecycle

import "kstorage/internal/errorcode"

// responseError is the code of a response that refuses.
type responseError int16

func (e responseError) Error() string { return errorcode.Name(int16(e)) }

// codeError is the error that a code of a response stands for, nil for none.
func codeError(code int16) error {
	if code == 0 {
		return nil
	}
	return responseError(code)
}
