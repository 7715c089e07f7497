# The script of demo.gif. Record it in the root of the repository, after make build: vhs docs/demo.tape
Output docs/demo.gif
Set Shell bash
Set FontFamily "DejaVu Sans Mono"
Set FontSize 15
Set LetterSpacing 0
Set Width 900
Set Height 490
Set Padding 14
Set Framerate 10
Set CursorBlink false
Set WaitTimeout 60s

Hide
Type "export PATH=$PWD/bin:$PATH SPANLITE_HISTORY= PS1='$ '; clear" Enter
Show
Type "spanlite demo" Enter
Wait /defaultdb=>$/
Sleep 2s
Type "\status" Enter
Sleep 3s
Type "\kill 1" Enter
Wait+Screen /longest wait/
Sleep 4s
Type "\restart 1" Enter
Wait+Screen /is back/
Sleep 6s
