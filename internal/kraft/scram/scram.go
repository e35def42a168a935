// Package scram creates SCRAM credentials: it derives the keys of RFC 5802. It also parses the arguments of
// --add-scram, from which format writes credentials into the bootstrap metadata (KIP-900).
//
//	SCRAM-SHA-256=[name=alice,password=secret]
//	SCRAM-SHA-512=[name="alice",iterations=8192,salt="c2FsdA==",saltedpassword="mT0y…"]
//
// An argument is a mechanism, an equals sign, and a list of key=value fields in brackets. Whitespace around the whole
// argument is ignored; inside it is part of the keys and values.
//
//	name            the user, required
//	password        the password, or
//	saltedpassword  the output of PBKDF2 for it, in base64; needs a salt, and is ignored if there is a password
//	salt            in base64, with or without padding; the default is 32 random bytes
//	iterations      4096 (the default) to 16384
//
// Every comma separates two fields, so a value cannot contain one. Commas at the end of the list are ignored. A value
// may be enclosed in one pair of double quotes; there are no escapes. If a key occurs twice, the last value counts. As
// in Kafka, names and passwords are not prepared with SASLprep.
//
// Parse is cheap and makes all checks; Argument.Record takes milliseconds. So a caller can check everything first.
// Errors contain no part of an argument, because a password with a comma or an equals sign may be anywhere in it.
package scram

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"io"
	"math"
	"strings"
	"unicode/utf8"

	"kstorage/internal/base/javatext"
	"kstorage/internal/kraft/record"
)

// mechanisms are the SCRAM mechanisms that Kafka supports, with their numbers in UserScramCredentialRecord.
var mechanisms = map[string]int8{"SCRAM-SHA-256": 1, "SCRAM-SHA-512": 2}

var hashes = map[int8]func() hash.Hash{1: sha256.New, 2: sha512.New}

// Limits of the iterations of PBKDF2 in a credential.
const (
	MinIterations = 4096
	MaxIterations = 16384
)

const (
	saltBytes    = 32
	maxNameBytes = math.MaxInt16 // limit for strings in records
)

// ErrEmptyPassword is the error of Parse for password= without a value, as a shell leaves it for an unset variable.
var ErrEmptyPassword = errors.New("the password is empty")

// Argument is a parsed argument of --add-scram. It has the password, so it must not be printed.
type Argument struct {
	Mechanism  string // such as SCRAM-SHA-256
	Name       string // of the user
	Iterations int32  // of PBKDF2

	salt           []byte // nil: random
	password       string // "": use saltedPassword
	saltedPassword []byte
}

// Parse parses and checks an argument. Errors describe its form and contain no part of it.
func Parse(arg string) (Argument, error) {
	// Unlike Kafka: it replaces invalid UTF-8, and so stores a different password.
	if !utf8.ValidString(arg) {
		return Argument{}, errors.New("the argument is not valid UTF-8")
	}
	name, list, ok := strings.Cut(javatext.Trim(arg), "=")
	if !ok {
		return Argument{}, errors.New("there is no equals sign; expected SCRAM-SHA-256=[name=NAME,password=PASSWORD]")
	}
	if _, ok := mechanisms[name]; !ok {
		return Argument{}, errors.New("the mechanism before the first equals sign must be SCRAM-SHA-256 or SCRAM-SHA-512")
	}
	list, opened := strings.CutPrefix(list, "[")
	list, closed := strings.CutSuffix(list, "]")
	if !opened || !closed {
		return Argument{}, fmt.Errorf("the fields are not in brackets; expected %s=[name=NAME,password=PASSWORD]", name)
	}
	values, err := parseFields(list)
	if err != nil {
		return Argument{}, err
	}
	a := Argument{Mechanism: name, Iterations: MinIterations}
	err = a.take(values)
	return a, err
}

// HasPassword reports whether the argument has a password that matches. The password has no accessor, so that no caller
// prints it by mistake.
func (a Argument) HasPassword(matches func(password string) bool) bool {
	return a.password != "" && matches(a.password)
}

// parseFields splits the list between the brackets.
func parseFields(list string) (map[string]string, error) {
	values := map[string]string{}
	list = strings.TrimRight(list, ",")
	if list == "" {
		return values, nil
	}
	for i, field := range strings.Split(list, ",") {
		key, value, ok := strings.Cut(field, "=")
		if !ok {
			return nil, fmt.Errorf("field %d has no equals sign; a comma separates fields, so a value cannot contain one", i+1)
		}
		switch key {
		case "name", "salt", "iterations", "password", "saltedpassword":
		default:
			return nil, fmt.Errorf("the key of field %d must be name, password, saltedpassword, salt or iterations; "+
				"a comma separates fields, so a value cannot contain one, and a key must follow it without a space", i+1)
		}
		if len(value) >= 2 && value[0] == '"' && value[len(value)-1] == '"' {
			value = value[1 : len(value)-1]
		}
		values[key] = value
	}
	return values, nil
}

// take checks the values by key and stores them in a.
func (a *Argument) take(values map[string]string) error {
	name, ok := values["name"]
	switch {
	case !ok:
		return errors.New("the name is missing")
	case len(name) > maxNameBytes:
		return fmt.Errorf("the name is longer than %d bytes", maxNameBytes)
	}
	a.Name = name

	if text, ok := values["salt"]; ok {
		salt, err := javatext.DecodeBase64(base64.StdEncoding, text)
		if err != nil {
			return errors.New("the salt is not valid base64")
		}
		a.salt = salt
	}
	if password, ok := values["password"]; ok {
		if password == "" {
			return ErrEmptyPassword
		}
		a.password = password
	} else if text, ok := values["saltedpassword"]; ok {
		if a.salt == nil {
			return errors.New("the salt is missing; a saltedpassword needs the salt that it was derived with")
		}
		salted, err := javatext.DecodeBase64(base64.StdEncoding, text)
		if err != nil {
			return errors.New("the saltedpassword is not valid base64")
		}
		if len(salted) == 0 {
			return errors.New("the saltedpassword is empty")
		}
		a.saltedPassword = salted
	} else {
		return errors.New("the password is missing")
	}

	if text, ok := values["iterations"]; ok {
		n, err := javatext.ParseInt(text, 32)
		if err != nil {
			return errors.New("the value of iterations is not a 32-bit integer")
		}
		if n < MinIterations || n > MaxIterations {
			return fmt.Errorf("the value of iterations must be between %d and %d", MinIterations, MaxIterations)
		}
		a.Iterations = int32(n)
	}
	return nil
}

// Record derives the keys (RFC 5802, section 3) and returns the UserScramCredentialRecord. If the argument has no salt,
// Record reads 32 bytes from random. It fails only if random does.
//
// Unlike Kafka: its random salt is the text of a number.
func (a Argument) Record(random io.Reader) (*record.UserScramCredential, error) {
	mechanism := mechanisms[a.Mechanism]
	salt, salted := a.salt, a.saltedPassword
	if salt == nil {
		salt = make([]byte, saltBytes)
		if _, err := io.ReadFull(random, salt); err != nil {
			return nil, fmt.Errorf("generate a SCRAM salt: %w", err)
		}
	}
	if a.password != "" {
		newHash := hashes[mechanism]
		var err error
		salted, err = pbkdf2.Key(newHash, a.password, salt, int(a.Iterations), newHash().Size())
		if err != nil {
			return nil, fmt.Errorf("derive %s: %w", a.Mechanism, err)
		}
	}
	r := &record.UserScramCredential{Name: a.Name, Mechanism: mechanism, Salt: salt, Iterations: a.Iterations}
	r.StoredKey, r.ServerKey = Keys(mechanism, salted)
	return r, nil
}

// Number returns the number of a mechanism in UserScramCredentialRecord, 0 if there is none with this name.
func Number(mechanism string) int8 { return mechanisms[mechanism] }

// Name is the inverse of Number. It returns "" for an unknown number.
func Name(mechanism int8) string {
	for name, number := range mechanisms {
		if number == mechanism {
			return name
		}
	}
	return ""
}

// Known reports whether there is a mechanism with this number.
func Known(mechanism int8) bool { return hashes[mechanism] != nil }

// Keys derives the keys of a credential from a salted password, the output of PBKDF2 (RFC 5802, section 3).
func Keys(mechanism int8, saltedPassword []byte) (storedKey, serverKey []byte) {
	stored := hashes[mechanism]()
	stored.Write(sum(hashes[mechanism], saltedPassword, "Client Key"))
	return stored.Sum(nil), sum(hashes[mechanism], saltedPassword, "Server Key")
}

// sum returns the HMAC of text.
func sum(newHash func() hash.Hash, key []byte, text string) []byte {
	mac := hmac.New(newHash, key)
	mac.Write([]byte(text))
	return mac.Sum(nil)
}
