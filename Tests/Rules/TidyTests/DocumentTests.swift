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

    @Test("Every relative link in the Markdown files leads to an existing file and heading")
    func links() {
        #expect(pages.count > 50)
        for (name, text) in pages {
            // What looks like a link in code is none.
            let prose = text.replacing(#/```.*?```/#.dotMatchesNewlines(), with: "").replacing(/`[^`\n]*`/, with: "")
            for match in prose.matches(of: /\]\(([^)\s]+)\)/) {
                let target = match.1
                if target.contains("://") || target.hasPrefix("doc:") || target.hasPrefix("mailto:") { continue }
                let parts = target.split(separator: "#", maxSplits: 1, omittingEmptySubsequences: false)
                let page = parts[0].isEmpty ? name : path(of: String(parts[0]), from: name)
                #expect(FileManager.default.fileExists(atPath: top.appending(path: page).path), "\(name): \(target)")
                guard parts.count == 2, let text = pages[page] else { continue }
                #expect(anchors(of: text).contains(String(parts[1])), "\(name): \(target)")
            }
        }
    }

    /// What a link in a page means, as a path below the top.
    private func path(of link: String, from page: String) -> String {
        var folders = page.split(separator: "/").dropLast()
        for part in link.split(separator: "/") {
            if part == ".." { _ = folders.popLast() } else { folders.append(part) }
        }
        return folders.joined(separator: "/")
    }

    /// The names that GitHub gives to headings.
    private func anchors(of text: String) -> Set<String> {
        let headings = text.split(separator: "\n").filter { $0.hasPrefix("#") }
        return Set(
            headings.map { heading in
                let title = heading.drop { $0 == "#" }.dropFirst().lowercased()
                return title.filter { $0.isLetter || $0.isNumber || "-_ ".contains($0) }
                    .replacingOccurrences(of: " ", with: "-")
            })
    }

    @Test("Every Markdown file that a source comment cites exists in the repository")
    func citedDocuments() throws {
        let names = Set(pages.keys.compactMap { $0.split(separator: "/").last.map(String.init) })
        for file in try SourceTree.project.get().files {
            for (index, line) in file.lines.enumerated() where line.contains("//") {
                for match in line.matches(of: /\b[\w-]+\.md\b/) {
                    #expect(names.contains(String(match.output)), "\(file.path):\(index + 1): \(line)")
                }
            }
        }
    }

    @Test("The manual's table of contents links to every page")
    func everyPageIsListed() {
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
        #expect(try #require(changes.firstMatch(of: /\n## (\S+)/)).1 == version)
    }
}
