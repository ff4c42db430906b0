import ConclaveCore

/// A value in a list as it is stored, and as the type writes it again, such as `"2027-03-01"` and `825552000`.
///
/// An update uses these pairs to keep the spelling of the values that it has not changed. That needs no knowledge of
/// which element became which, because a spelling is only ever given to an equal value of the same field.
struct StoredSpelling {
    let stored: JSONTree
    let known: JSONTree
    /// Whether elements that the type reads with a loss are paired by their positions, which is wrong for a set.
    let trustsOrder: Bool

    /// Gives each of the `new` values, or else each of its parts, the spelling of an equal old one.
    static func restore(_ old: [StoredSpelling], in new: [JSONTree]) -> [JSONTree] {
        guard old.contains(where: { $0.stored.bytes != $0.known.bytes }) else { return new }
        let origins = match(new, with: old.map(\.known))
        var result = zip(new, origins).map { value, origin in origin.map { old[$0].stored } ?? value }
        let kept = Set(origins)
        let gone = old.indices.filter { !kept.contains($0) }.map { old[$0] }
        let changed = new.indices.filter { origins[$0] == nil }

        var elements = restore(gone.flatMap(\.elements), in: changed.flatMap { new[$0].elements ?? [] })[...]
        var fields = restore(gone, inFieldsOf: changed.map { new[$0] })
        for (rank, index) in changed.enumerated() {
            if let count = new[index].elements?.count {
                result[index] = .array(Array(elements.prefix(count)))
                elements.removeFirst(count)
            } else if let keys = new[index].members?.keys {
                var members = gone.count == changed.count ? gone[rank].explicitNulls : [:]
                for key in keys { members[key] = fields[key]?.popFirst() }
                result[index] = .object(members)
            }
        }
        guard old.contains(where: { $0.known.elements != nil && $0.stored.isTypedDuration }) else { return result }
        return result.map { $0.asTypedDuration ?? $0 }
    }

    /// The pairs for the elements of a list. A set or a dictionary may be written again in another order.
    var elements: [StoredSpelling] {
        guard let stored = stored.elements, let known = known.elements else { return [] }
        let forms = known.map(\.meaning.unordered)
        // Different elements with the same loose form, such as two orders of one list, are paired only if they are
        // equal.
        let kinds = Dictionary(zip(forms, known.map(Optional.some))) { $0 == $1 ? $0 : nil }
        let isAmbiguous = { (form: JSONTree) in kinds[form] == .some(nil) }
        let key = { (form: JSONTree, element: JSONTree) in isAmbiguous(form) ? JSONTree.array([form, element]) : form }
        let origins = Self.match(zip(forms, known).map(key), with: stored.map { key($0.meaning.unordered, $0) })
        let isInOrder = stored.count == known.count && known.indices.allSatisfy { origins[$0] ?? $0 == $0 }
        return known.indices.compactMap { index in
            guard let origin = isInOrder && !isAmbiguous(forms[index]) ? index : origins[index],
                trustsOrder || stored[origin].agrees(with: known[index])
            else { return nil }
            return StoredSpelling(stored: stored[origin], known: known[index], trustsOrder: trustsOrder)
        }
    }

    private var explicitNulls: JSONTree.Members {
        stored.members?.filter { $0.value == .null && known.members?[$0.key] == nil } ?? [:]
    }

    /// Returns, for each key, its values in the order of the objects that have the key.
    private static func restore(_ old: [StoredSpelling], inFieldsOf new: [JSONTree]) -> [[UInt8]: ArraySlice<JSONTree>]
    {
        var fields: [[UInt8]: (old: [StoredSpelling], new: [JSONTree])] = [:]
        for (key, value) in new.flatMap({ $0.members ?? [:] }) { fields[key, default: ([], [])].new.append(value) }
        for pair in old {
            for (key, known) in pair.known.members ?? [:] {
                let stored = pair.stored.members?[key] ?? known
                fields[key]?.old.append(StoredSpelling(stored: stored, known: known, trustsOrder: pair.trustsOrder))
            }
        }
        return fields.mapValues { restore($0.old, in: $0.new)[...] }
    }

    /// Returns, for each value, the index of an equal source that no other value has taken. Where the counts are equal,
    /// the source at the same index is preferred.
    private static func match(_ values: [JSONTree], with sources: [JSONTree]) -> [Int?] {
        let isInPlace = { (index: Int) in values.count == sources.count && values[index] == sources[index] }
        var free = Dictionary(grouping: sources.indices.reversed().filter { !isInPlace($0) }) { sources[$0] }
        return values.indices.map { isInPlace($0) ? $0 : free[values[$0]]?.popLast() }
    }
}
