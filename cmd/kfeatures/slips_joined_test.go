package main

import "testing"

func TestNoMessageRepeatsAJoinedPassword(t *testing.T) { slipsProgram().TestJoinedPasswords(t) }
