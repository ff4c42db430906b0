import ConclaveServer
import Foundation
import Testing

struct KeysPageTests {
    @Test("The manual's page of configuration keys says what the code does; `conclave keys --markdown` prints it anew")
    func page() throws {
        let root = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
            .deletingLastPathComponent()
            .deletingLastPathComponent()
        let page = try String(
            contentsOf: root.appending(path: "docs/reference/ConfigurationKeys.md"), encoding: .utf8)
        #expect(page == ConfigurationPage.markdown.joined(separator: "\n") + "\n")
    }
}
