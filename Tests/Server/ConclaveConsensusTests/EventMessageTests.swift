import ConclaveConsensus
import ConclaveCore
import Testing

@Suite("Event messages and levels")
struct EventMessageTests {
    @Test("Control characters in text are made visible, and tabs and newlines are kept only on request")
    func visible() {
        #expect("plain text ~".visible() == "plain text ~")
        #expect("a\tb\nc\r\u{0}\u{1B}\u{7F}".visible() == "a^Ib^Jc^M^@^[^?")
        #expect("a\tb\nc\r\u{2028}".visible(keepsLines: true) == "a\tb\nc^M\u{2028}")
        #expect("é\u{85}\u{9F}\u{A0}\u{2028}\u{2029}日".visible() == "é\u{FFFD}\u{FFFD}\u{A0}\u{FFFD}\u{FFFD}日")
        #expect(ServerEvent(.info, "a\nb").message == "a^Jb")
    }

    @Test("Event levels compare in the order in which they are declared")
    func levels() { #expect(EventLevel.allCases == EventLevel.allCases.sorted()) }
}
