import ConclaveCommandKit
import Foundation
import Testing

struct LimitsPageTests {
    @Test("Limits.md matches the code; regenerate it with `conclave limits --markdown`")
    func page() throws {
        let root = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
            .deletingLastPathComponent().deletingLastPathComponent()
            .deletingLastPathComponent().deletingLastPathComponent()
        let page = try String(contentsOf: root.appending(path: "docs/reference/Limits.md"), encoding: .utf8)
        #expect(page == LimitsPage.markdown.joined(separator: "\n") + "\n")
    }
}
