// Package regex implements PostgreSQL's regular expressions. These are POSIX expressions with extensions that PostgreSQL calls
// "advanced", such as back references and look-around.
//
// # Which match
//
// The match that starts first wins. Its length depends on preferences, not on the order in which an engine tries alternatives.
// Each expression prefers the longest or the shortest match, depending on its first quantifier. The same holds for its parts, and
// earlier parts have priority. PostgreSQL's manual describes this in "Regular Expression Matching Rules". A Perl-like engine
// would find other matches.
//
// # How it works
//
//	lex.go, parse.go    parse the text to a tree of parts; each part has a language,
//	                    which is the set of texts that it can match
//	program.go          compiles a language to a non-deterministic automaton
//	machine.go          makes the automaton deterministic while it runs, state by state
//	match.go            finds the start and end of a match
//	dissect.go          finds the groups in a match and checks back references
//
// An expression without groups and back references is a single automaton, which matches in one pass over the text. Otherwise,
// groups are found afterwards. The machine of each part tells which spans the part can match. A machine cannot compare with
// earlier text. So the machine of a back reference accepts every text that the group could match, and the dissection compares the
// texts. It may have to try many divisions. All other work takes polynomial time. Long work calls Interrupt regularly.
//
// Constraints (^, \y, look-around) are tested at each position where a state depends on them.
//
// The design follows Henry Spencer's library, which PostgreSQL uses.
package regex
