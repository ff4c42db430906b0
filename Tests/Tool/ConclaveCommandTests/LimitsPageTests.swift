import ConclaveCommandKit
import Foundation
import Testing

struct LimitsPageTests {
    @Test("The manual's page of limits says what the code does; `conclave limits --markdown` prints it anew")
    func page() throws {
        let root = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
            .deletingLastPathComponent()
            .deletingLastPathComponent()
        let page = try String(contentsOf: root.appending(path: "docs/reference/Limits.md"), encoding: .utf8)
        #expect(page == LimitsPage.markdown.joined(separator: "\n") + "\n")
    }
}
