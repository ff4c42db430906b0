import ConclaveServer
import Foundation
import Testing

struct KeysPageTests {
    @Test("ConfigurationKeys.md matches the code; regenerate it with `conclave keys --markdown`")
    func page() throws {
        let root = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
            .deletingLastPathComponent().deletingLastPathComponent()
            .deletingLastPathComponent().deletingLastPathComponent()
        let page = try String(
            contentsOf: root.appending(path: "docs/reference/ConfigurationKeys.md"), encoding: .utf8)
        #expect(page == ConfigurationPage.markdown.joined(separator: "\n") + "\n")
    }
}
