import ConclaveCore
import RecipeLayouts

/// The name of the node that records a hold's lock delay: how long the next holder must wait if the hold ends without a
/// release.
///
/// ```
/// _c_1f0e…-held-30000ms       persistent; contains the holder's id and the delay
/// ```
///
/// A release deletes the marker together with the holder's node, so a marker without a contender of the same id was
/// left by a lost hold. The name ends in letters and is therefore not a contender's. Curator sorts it after all
/// contenders.
package struct HoldMarker: Hashable, Sendable {
    /// The whole name, without the path.
    package let text: String
    /// The id of the holder's attempt.
    package let id: String
    package let delayMilliseconds: Int64

    /// The longest lock delay. A marker with a longer delay is ignored.
    package static var delayLimit: Duration { .seconds(RecipeLimits.lockDelay.value) }
    private static var limitMilliseconds: Int64 { Int64(RecipeLimits.lockDelay.value) * 1_000 }

    /// Creates the name of the marker for an attempt's hold.
    package init(of attempt: AttemptID, delay: Duration) {
        id = attempt.text
        let (seconds, attoseconds) = delay.components
        // Round up, so that the delay is never shorter than requested.
        let fraction = (attoseconds + 999_999_999_999_999) / 1_000_000_000_000_000
        delayMilliseconds = min(Self.limitMilliseconds, max(0, seconds * 1_000 + fraction))
        text = "_c_\(id)\(ContenderMarks.held)\(delayMilliseconds)ms"
    }

    /// Parses a child's name. Returns `nil` if it is not a marker.
    package init?(_ text: String) {
        // Contenders' names end in digits, so checking the last byte rejects nearly all names cheaply.
        guard text.utf8.last == UInt8(ascii: "s") else { return nil }
        let name = Array(text.utf8)
        let (head, word, tail) = (Array("_c_".utf8), Array(ContenderMarks.held.utf8), Array("ms".utf8))
        let start = head.count + 36
        guard name.count > start + word.count + tail.count, name.starts(with: head),
            name[start..<(start + word.count)].elementsEqual(word), name.suffix(tail.count).elementsEqual(tail),
            let delay = Int64(String(decoding: name[(start + word.count)..<(name.count - tail.count)], as: UTF8.self)),
            (0...Self.limitMilliseconds).contains(delay)
        else { return nil }
        self.text = text
        id = String(decoding: name[head.count..<start], as: UTF8.self)
        delayMilliseconds = delay
    }

    /// Returns the markers in a listing whose holder's node no longer exists, sorted by name.
    package static func orphans(among names: [String]) -> [HoldMarker] {
        let markers = names.compactMap(HoldMarker.init)
        guard !markers.isEmpty else { return [] }
        let contenders = names.filter { ContenderName($0) != nil }
        return markers.filter { marker in !contenders.contains { $0.contains(marker.id) } }
            .sorted { $0.text < $1.text }
    }
}
