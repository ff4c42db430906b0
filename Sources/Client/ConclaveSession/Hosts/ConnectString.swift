import ConclaveCore

/// The host and port of one server, as written in the connect string.
package struct HostAddress: Hashable, Sendable, CustomStringConvertible {
    /// A host name or an IP address. IPv6 addresses have no brackets.
    package let host: String
    package let port: UInt16

    package init(host: String, port: UInt16) {
        self.host = host
        self.port = port
    }

    package var description: String { (host.contains(":") ? "[" + host + "]" : host) + ":" + String(port) }
}

/// A parsed connect string in ZooKeeper's usual format, `host:port,host:port/chroot`.
///
/// Ports default to 2181. An IPv6 address needs brackets only if a port follows it. A chroot of `/` is the same as no
/// chroot. Empty entries, which the loops of templates leave behind, are skipped.
///
/// A chroot that contains a part of the list, as in `a:2181/shop,b:2181/shop`, is refused. It is a valid path, but its
/// clients would work in a tree of their own, where they share no lock with the others.
package struct ConnectString: Equatable, Sendable {
    package static let defaultPort: UInt16 = 2181
    /// A connect string with more servers than this is rejected.
    package static let maximumHosts = 1024

    package let hosts: [HostAddress]
    package let chroot: Chroot

    /// - Throws: `.badArguments`. The message has the right spelling if the text is a list in another notation.
    package init(_ text: String) throws(ZooKeeperError) {
        do { try self.init(exactly: text) } catch {
            // A spelling that is invalid too is not offered, and the first error says what is wrong.
            guard let spelling = Self.respelled(text), (try? Self(exactly: spelling)) != nil else { throw error }
            throw Self.problem("\(error.message); write \"\(spelling)\"")
        }
    }

    private init(exactly text: String) throws(ZooKeeperError) {
        let (servers, path) = Self.parts(text[...])
        guard !Self.continuesList(path) else {
            throw Self.problem("the chroot must stand once, at the very end of the connect string \"\(text)\"")
        }
        let root = NodePath(path.isEmpty ? "/" : String(path))
        if let violation = root.violation {
            throw Self.problem("the chroot of \"\(text)\" is not a valid path: \(violation)")
        }
        var hosts: [HostAddress] = []
        for entry in servers.split(separator: ",").map(Self.trimmed) where !entry.isEmpty {
            guard let host = Self.host(entry) else {
                throw Self.problem("\"\(entry)\" is not a valid host:port in \"\(text)\"")
            }
            if !hosts.contains(host) { hosts.append(host) }
        }
        guard !hosts.isEmpty else { throw Self.problem("the connect string \"\(text)\" names no server") }
        guard hosts.count <= Self.maximumHosts else { throw Self.problem("more than \(Self.maximumHosts) servers") }
        (self.hosts, chroot) = (hosts, Chroot(root))
    }

    /// Splits a text before its first slash.
    private static func parts(_ text: Substring) -> (servers: Substring, path: Substring) {
        let slash = text.firstIndex(of: "/") ?? text.endIndex
        return (text[..<slash], text[slash...])
    }

    /// Whether a character separates or encloses the entries of a list in a common notation.
    private static func isSeparator(_ character: Character) -> Bool {
        character.isWhitespace || ",;\"'".contains(character)
    }

    /// Whether a chroot has a comma, ends with a separator, or goes on with a server or with itself after one.
    private static func continuesList(_ path: Substring) -> Bool {
        if path.contains(",") || path.last.map(isSeparator) == true { return true }
        let words = path.split(whereSeparator: isSeparator)
        return words.dropFirst().map(parts).contains {
            $0.path == words[0] || $0.servers.contains(":") && host($0.servers) != nil
        }
    }

    /// Rewrites a list that has other separators, a URL's scheme or misplaced chroots. Returns `nil` if the chroots differ.
    private static func respelled(_ text: String) -> String? {
        var (servers, chroots) = ([Substring](), [String]())
        for var word in text.split(whereSeparator: isSeparator) {
            if case let (scheme, rest) = parts(word), scheme.hasSuffix(":"), rest.hasPrefix("//") {
                word = rest.dropFirst(2)
            }
            // Brackets that have no partner in their word enclose the whole list.
            if word.hasPrefix("["), !word.contains("]") { word.removeFirst() }
            if word.hasSuffix("]"), !word.contains("[") { word.removeLast() }
            let (server, path) = parts(word)
            if !server.isEmpty { servers.append(server) }
            if !path.isEmpty { chroots.append(path.split(separator: "/").map { "/" + $0 }.joined()) }
        }
        let chroot = chroots.first ?? ""
        return chroots.allSatisfy { $0.utf8.elementsEqual(chroot.utf8) } ? servers.joined(separator: ",") + chroot : nil
    }

    private static func host(_ entry: Substring) -> HostAddress? {
        var host = entry
        var port = defaultPort
        if entry.hasPrefix("[") {
            guard let close = entry.firstIndex(of: "]") else { return nil }
            let rest = entry[entry.index(after: close)...]
            if !rest.isEmpty {
                guard rest.hasPrefix(":"), let number = self.port(rest.dropFirst()) else { return nil }
                port = number
            }
            host = entry[entry.index(after: entry.startIndex)..<close]
        } else if let colon = entry.lastIndex(of: ":"), entry.firstIndex(of: ":") == colon {
            guard let number = self.port(entry[entry.index(after: colon)...]) else { return nil }
            port = number
            host = entry[..<colon]
        } else if entry.contains(":") {
            // Several colons without brackets must be a bare IPv6 address, optionally followed by `%interface`.
            let number = entry.prefix { $0 != "%" }
            guard number.allSatisfy({ $0.isHexDigit || $0 == ":" || $0 == "." }) else { return nil }
        }
        guard !host.isEmpty, !host.contains(where: isSeparator) else { return nil }
        return HostAddress(host: String(host), port: port)
    }

    private static func port(_ digits: Substring) -> UInt16? {
        guard !digits.isEmpty, digits.allSatisfy({ $0.isASCII && $0.isNumber }), let port = UInt16(digits), port > 0
        else {
            return nil
        }
        return port
    }

    private static func trimmed(_ text: Substring) -> Substring {
        var text = text.drop(while: { $0.isWhitespace })
        while let last = text.last, last.isWhitespace { text.removeLast() }
        return text
    }

    private static func problem(_ message: String) -> ZooKeeperError {
        ZooKeeperError(.badArguments, message: message)
    }
}
