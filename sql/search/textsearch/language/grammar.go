package language

import "strings"

// grammar describes the tokens of PostgreSQL's default parser as a machine that reads one character at a time. Each line is a
// state with its rules. A rule has a class of characters and an action. The first rule whose class contains the next character
// applies.
//
// The classes are single characters and:
//
//	ascii    an ASCII letter         letter  a letter of any language
//	digit    0 to 9                  alnum   letter or digit
//	hex      a hexadecimal digit     mark    a mark that belongs to the letter before it
//	space    white space             url     permitted in URLs
//	char     any character           any     any character, or the end of the text
//	hidden   any character, within <script> or <style>
//	stop     like any, if only the host of a URL is wanted
//	hostname a host name begins here, which is skipped
//
// The actions are:
//
//	state          Read the character and go to the state.
//	?state         The same, but if this leads to no token, come back and continue with the next rule.
//	=type          The token ends before the character.
//	=type/state    The same, but the next token begins in the state instead of start.
//	+type          The token ends after the character.
//	&type/state    The token ends before the character, and its text is read once more, beginning in the state.
//	@state         Go to the state without reading the character.
//
// If no rule applies, the attempt has failed.
const grammar = `
start          < ?tagStart hidden blank ascii word letter letters digit digits - ?sign + ?sign & ?entityStart ~ ?home / ?path . ?dots char blank
blank          < =blank hidden blank - =blank + =blank & =blank / =blank alnum =blank char blank any =blank

word           ascii word . ?domainStart . ?fileNext - ?hostNext - ?asciiHyphen _ ?hostNext @ ?email : ?protocol / ?path digit ?host digit numword letter letters mark letters any =asciiword
letters        letter letters mark letters digit numword - ?letterHyphen any =word
numword        alnum numword mark numword @ ?email / ?path . ?fileNext - ?numberHyphen any =numword

digits         digit digits . ?domainStart . ?fraction e ?exponent E ?exponent - ?hostNext _ ?hostNext @ ?email ascii ?host letter numword mark numword / ?path any =uint
fraction       digit decimal
decimal        digit decimal . ?versionNext e ?exponent E ?exponent any =float
versionNext    digit version
version        digit version . ?versionNext any =version
exponent       digit scientific + exponentSign - exponentSign
exponentSign   digit scientific
scientific     digit scientific any =sfloat
sign           digit signed
signed         digit signed . ?signedFraction e ?exponent E ?exponent any =int
signedFraction digit signedDecimal
signedDecimal  digit signedDecimal . ?signedVersion e ?exponent E ?exponent any =float
signedVersion  digit =sign

entityStart    # entityNumber ascii entity : entity _ entity
entity         alnum entity : entity _ entity . entity - entity ; +entity
entityNumber   x entityHexStart X entityHexStart digit entityDecimal
entityDecimal  digit entityDecimal ; +entity
entityHexStart hex entityHex
entityHex      hex entityHex ; +entity

tagStart       / ?closingTag ! ?declaration ? ?instruction ascii ?tagName : ?tagName _ ?tagName
closingTag     ascii tagName
instruction    x tag
declaration    - commentStart D tag d tag
tagName        / tagEnd > +tag space tag alnum tagName : tagName _ tagName . tagName - tagName
tagEnd         > +tag
tag            > +tag ' tagQuote " tagQuotes ascii tag digit tag = tag - tag _ tag # tag / tag : tag . tag & tag ? tag % tag ~ tag space tag
tagQuote       \ ?tagEscape ' tag char tagQuote
tagEscape      char tagEscaped
tagEscaped     ' tag char tagQuote
tagQuotes      \ ?tagEscapes " tag char tagQuotes
tagEscapes     char tagEscapeds
tagEscapeds    " tag char tagQuotes
commentStart   - comment
comment        - commentDash char comment
commentDash    - commentEnd char comment
commentEnd     - commentEnd > +tag char comment

domainStart    ascii domainSecond digit host
domainSecond   ascii domain digit ?host - ?hostNext _ ?hostNext . ?domainStart @ ?email
domain         ascii domain digit ?host : ?port - ?hostNext _ ?hostNext . ?domainStart @ ?email digit fail stop =host/urlPathStart / ?url any =host
port           digit portRest
portRest       digit portRest stop =host/urlPathStart / ?url any =host
hostNext       digit host ascii host
host           digit host ascii host @ ?email . ?domainStart - ?hostNext _ ?hostNext
email          stop fail hostname =email
url            url urlRest
urlRest        url urlRest any &url/start
urlPathStart   any urlPath
urlPath        url urlPath any =url_path
protocol       / protocolEnd
protocolEnd    / +protocol

path           ascii file digit file . pathDot _ file ~ ?home
home           ascii file digit file _ file / path
pathDot        ascii file digit file _ file . pathDots / path
dots           . pathDots / path
pathDots       / ?path / =file space =file char fail any =file
file           ascii file digit file . ?fileNext _ file - file / ?path any =file
fileNext       ascii file digit file _ file

asciiHyphen    ascii asciiHyphens letter letterHyphens digit digitHyphen
asciiHyphens   ascii asciiHyphens letter letterHyphens mark letterHyphens digit numberHyphens - ?asciiHyphen any &asciihword/parts
letterHyphen   letter letterHyphens digit digitHyphen
letterHyphens  letter letterHyphens mark letterHyphens digit numberHyphens - ?letterHyphen any &hword/parts
numberHyphen   letter numberHyphens digit digitHyphen
numberHyphens  alnum numberHyphens mark numberHyphens - ?numberHyphen any &numhword/parts
digitHyphen    digit digitHyphen letter numberHyphens mark numberHyphens

parts          ascii asciiPart letter letterPart digit ?digitPart - ?partHyphen any @start
partHyphen     alnum =blank/parts mark =blank/parts
asciiPart      ascii asciiPart letter letterPart mark letterPart digit numberPart any =hword_asciipart/parts
letterPart     letter letterPart mark letterPart digit numberPart any =hword_part/parts
numberPart     alnum numberPart mark numberPart any =hword_numpart/parts
digitPart      digit digitPart letter numberPart mark numberPart

fail
`

// class is a set of characters. The first 128 classes have one ASCII character each.
type class uint8

const (
	classASCII class = 128 + iota
	classLetter
	classDigit
	classAlnum
	classHex
	classMark
	classSpace
	classURL
	classChar
	classAny
	classHidden
	classStop
	classHostname
)

var classNames = map[string]class{
	"ascii": classASCII, "letter": classLetter, "digit": classDigit, "alnum": classAlnum, "hex": classHex, "mark": classMark,
	"space": classSpace, "url": classURL, "char": classChar, "any": classAny, "hidden": classHidden, "stop": classStop,
	"hostname": classHostname,
}

// state is the number of a line of the grammar.
type state uint8

// rule is a rule of the grammar. The verb is a space for an action that is the name of a state.
type rule struct {
	class class
	verb  byte
	kind  TokenType // of the token that ends
	next  state
}

// typeSign is a signed number that turns out to be a version number, such as -1.2.3. The sign is a token, and the parser starts
// again after it.
const typeSign = TokenType(len(TokenTypes) + 1)

// machine has the rules of each state of the grammar. stateStart and stateTagName are the states that the parser refers to.
var machine, stateStart, stateTagName = compile()

func compile() (machine [][]rule, start, tagName state) {
	kinds := map[string]TokenType{"sign": typeSign}
	for i, t := range TokenTypes {
		kinds[t.Alias] = TokenType(i + 1)
	}
	states := map[string]state{}
	var lines [][]string
	for line := range strings.Lines(grammar) {
		if fields := strings.Fields(line); len(fields) > 0 {
			states[fields[0]] = state(len(lines))
			lines = append(lines, fields[1:])
		}
	}
	for _, fields := range lines {
		var rules []rule
		for i := 0; i < len(fields); i += 2 {
			r := rule{class: class(fields[i][0]), verb: ' '}
			if len(fields[i]) > 1 {
				r.class = classNames[fields[i]]
			}
			next := fields[i+1]
			if strings.IndexByte("?=+&@", next[0]) >= 0 {
				r.verb, next = next[0], next[1:]
			}
			if strings.IndexByte("=+&", r.verb) >= 0 {
				kind, after, ok := strings.Cut(next, "/")
				if next = after; !ok {
					next = "start"
				}
				r.kind = kinds[kind]
			}
			r.next = states[next]
			rules = append(rules, r)
		}
		machine = append(machine, rules)
	}
	return machine, states["start"], states["tagName"]
}
