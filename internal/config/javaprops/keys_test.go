package javaprops

import (
	"errors"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

func TestParseFileRefusesSettingsInAnotherEncoding(t *testing.T) {
	utf16 := func(order unicode.Endianness, text string) string {
		encoded, err := unicode.UTF16(order, unicode.IgnoreBOM).NewEncoder().String(text)
		if err != nil {
			t.Fatal(err)
		}
		return encoded
	}
	little := func(text string) string { return utf16(unicode.LittleEndian, text) }
	big := func(text string) string { return utf16(unicode.BigEndian, text) }
	const mark, zeros = "\uFEFF", "\x00\x00\x00\x00"
	const setting, comments = "node.id=1\r\n", "# 控制器 a=b\r\n  ! c\r\n#d\r\n"
	for name, test := range map[string]struct {
		raw  string
		line int // 0: the file passes
	}{
		"UTF-16LE after ASCII":           {setting + little(setting), 2},
		"UTF-16BE after ASCII":           {setting + big(setting), 2},
		"marked UTF-16 after ASCII":      {setting + little(mark+setting), 2},
		"indented UTF-16 after ASCII":    {setting + little("  "+setting), 2},
		"ASCII after UTF-16LE":           {little(mark+setting) + setting, 2},
		"ASCII after UTF-16BE":           {big(mark+setting) + setting, 2},
		"ASCII after a UTF-16 comment":   {setting + little("#\n") + setting, 2},
		"UTF-16 after an open comment":   {setting + "# a" + little(setting), 2},
		"a euro sign at the end":         {little(mark + setting + "# 5 €"), 0},
		"UTF-16 after an open line":      {"a=b" + little(setting), 1},
		"ASCII after an open line":       {little(mark+"a=b") + "\n" + setting, 1},
		"ASCII after an open comment":    {little(mark+setting+"# a") + "\n" + setting, 2},
		"ASCII between UTF-16":           {little(mark+setting) + "a=b\n" + little(setting), 2},
		"a no-break space":               {setting + "\u00a0" + setting, 2},
		"a no-break space in ISO-8859-1": {setting + "\xa0" + setting, 2},
		"a no-break space before blanks": {setting + "\u00a0  " + setting, 2},
		"a mark of the direction":        {setting + "\u200e" + setting, 2},
		"an ideographic space":           {setting + "\u3000" + setting, 2},
		"a note with such a space":       {setting + "控制器\u3000配置\n", 0},
		"a key with the byte of a space": {setting + "à.plugin=1\n", 0},
		"UTF-16 with an open last line":  {little(mark + setting + "# größe"), 0},
		"a zero-width space":             {"a\u200b=b\n", 1},
		"no-break spaces without a key":  {"\u00a0\n\u00a0# a\n" + setting, 0},
		"UTF-16 without a mark":          {little(setting), 1},
		"UTF-32":                         {"\xFF\xFE\x00\x00a\x00\x00\x00", 1},
		"a later mark":                   {setting + mark + setting, 2},
		"a later mark in UTF-16":         {little(mark + setting + mark + setting), 2},
		"a later mark before blanks":     {setting + mark + "  " + setting, 2},
		"a setting after zeros":          {setting + zeros + setting, 2},
		"a mark":                         {mark + setting, 0},
		"UTF-16":                         {little(mark + comments + setting + "a.b=控\n"), 0},
		"comments in UTF-16LE":           {setting + little(mark+comments), 2},
		"comments in UTF-16BE":           {setting + big(mark+comments), 2},
		"comments in ISO-8859-1":         {"# \xe4\xff\xfe\n" + setting, 0},
		"comments after a later mark":    {setting + mark + comments, 0},
		"an empty line after a mark":     {setting + mark + "\n" + setting, 0},
		"zeros at the end":               {setting + zeros, 0},
		"zeros from the middle of a key": {setting + "log.re" + zeros, 0},
		"zeros at the end of UTF-16":     {little(mark+setting) + zeros, 0},
		"the key of a plugin":            {setting + "plugin.größe=1\n", 0},
		"a note without #":               {setting + "控制器的配置\n", 0},
	} {
		_, _, err := ParseFile([]byte(test.raw))
		line := 0
		if garbled, ok := errors.AsType[*KeyError](err); ok {
			line = garbled.Line
		} else if err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if line != test.line {
			t.Errorf("%s: refuses line %d, want %d", name, line, test.line)
		}
	}
}
