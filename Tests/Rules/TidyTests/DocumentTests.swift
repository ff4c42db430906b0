import Foundation
import TestLanes
import Testing

@testable import type_sizes

/// The rules of the house for what people read.
@Suite("Documents", .aside) struct DocumentTests {
    let top = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
        .deletingLastPathComponent()
        .deletingLastPathComponent()
    /// Every Markdown file of the repository, by its path below the top.
    let pages: [String: String]

    init() throws {
        var pages: [String: String] = [:]
        var names = try FileManager.default.contentsOfDirectory(atPath: top.path)
        for folder in ["docs", "Sources", "Recipes", "Benchmarks", "Tests"] {
            let below = FileManager.default.enumerator(atPath: top.appending(path: folder).path)
            while let name = below?.nextObject() as? String {
                // The build folder of a package within this one.
                if name.hasSuffix(".build") { below?.skipDescendants() }
                names.append(folder + "/" + name)
            }
        }
        for name in names where name.hasSuffix(".md") {
            pages[name] = try String(contentsOf: top.appending(path: name), encoding: .utf8)
        }
        self.pages = pages
    }

    @Test("Every Markdown file that a source comment cites exists in the repository")
    func citedDocuments() throws {
        let names = Set(pages.keys.compactMap { $0.split(separator: "/").last.map(String.init) })
        for file in try SourceTree.project.get().files where file.contains(".md") {
            for (index, line) in file.lines.enumerated() where line.contains(".md") && line.contains("//") {
                for match in line.matches(of: /\b[\w-]+\.md\b/) {
                    #expect(names.contains(String(match.output)), "\(file.path):\(index + 1): \(line)")
                }
            }
        }
    }

    @Test("The manual's table of contents links to every page")
    func everyPageIsListed() {
        #expect(pages.count > 50)
        for page in pages.keys where page.hasPrefix("docs/") && !page.hasSuffix("/README.md") {
            // The pages on protocols have a table of contents of their own.
            let folder = page.hasPrefix("docs/protocol/") ? "docs/protocol/" : "docs/"
            let contents = folder + "README.md"
            let link = "](\(page.dropFirst(folder.count))"
            #expect(pages[contents]?.contains(link) == true, "\(page) is missing in \(contents)")
        }
    }

    @Test("The release version in the source is the newest version in the changelog")
    func version() throws {
        let release = try #require(
            SourceTree.project.get().files.first { $0.path == "Sources/Base/ConclaveCore/Release.swift" })
        let version = try #require(release.lines.joined(separator: "\n").firstMatch(of: /version = "([^"]+)"/)).1
        let changes = try #require(pages["CHANGELOG.md"])
        #expect(try #require(changes.firstMatch(of: /\n## (\d\S*)/)).1 == version)
    }
}
