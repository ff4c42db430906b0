import Foundation

/// A public async function, async property or async sequence, as the sources declare it.
struct PublicCall: Hashable, Sendable {
    struct Parameter: Hashable, Sendable {
        let label: String
        let name: String
        let type: String
    }

    /// Type and full name: `Gate.pass(timeout:)`. Overloads end with the type of their first parameter: `… of String`.
    var name: String
    let parameters: [Parameter]

    var hasTimeout: Bool { parameters.contains { ["timeout", "deadline"].contains($0.name) } }

    /// Every string is taken for a name unless it is known to be a node's data or the recipe's path.
    var takesName: Bool {
        parameters.contains {
            $0.type.hasPrefix("ServiceInstance<")
                || ["String", "String?", "[String]"].contains($0.type)
                    && !["identity", "text", "reason", "refusal", "path"].contains($0.name)
        }
    }

    /// Whether it runs async code of the caller.
    var takesBody: Bool { parameters.contains { $0.type.contains(" async ") } }

    /// Those of the module `Recipes`.
    static func ofRecipes() throws -> [PublicCall] {
        var folder = URL(filePath: #filePath)
        for _ in 0..<4 { folder.deleteLastPathComponent() }
        folder.append(path: "Recipes")
        let files = try FileManager.default.subpathsOfDirectory(atPath: folder.path).filter { $0.hasSuffix(".swift") }
        return found(in: try files.sorted().map { try String(contentsOf: folder.appending(path: $0), encoding: .utf8) })
    }

    /// A sequence counts once for each member that returns it, or under its own name if none does. Its iterator does not
    /// count.
    static func found(in sources: [String]) -> [PublicCall] {
        let declarations = sources.flatMap(Declaration.all(in:))
        func types(_ conformance: String) -> [String] {
            declarations.filter { $0.isType && $0.text.contains(conformance) }.map(\.fullName)
        }
        let (sequences, iterators) = (types("AsyncSequence"), types("AsyncIteratorProtocol"))
        var calls: [PublicCall] = []
        var returned: Set<String> = []
        for member in declarations where member.isPublic && !member.isType && !iterators.contains(member.owner) {
            let result = member.result
            let sequence = sequences.first(where: [result, member.owner + "." + result].contains)
            if let sequence { returned.insert(sequence) }
            let isStream = result.contains("Async") && !result.hasSuffix("Iterator")
            guard sequence != nil || member.isAsync || isStream else { continue }
            calls.append(PublicCall(name: member.fullName, parameters: member.parameters))
        }
        for type in declarations where type.isPublic && sequences.contains(type.fullName) {
            if returned.insert(type.fullName).inserted { calls.append(PublicCall(name: type.fullName, parameters: [])) }
        }
        let uses = Dictionary(grouping: calls, by: \.name)
        return calls.map { call in
            guard uses[call.name]?.count != 1, let first = call.parameters.first else { return call }
            return PublicCall(name: "\(call.name) of \(first.type)", parameters: call.parameters)
        }
    }
}
