/// The names and data by which a recipe without fixed children is recognised.
package enum RecipeMarks {
    /// The persistent child that keeps a container with a recipe's state from being removed. It sorts behind all contenders in
    /// Curator's order, and ends in no number.
    package static let pinName = "_pin"

    /// The data of a node whose sequence numbers are ids. Neither 4 bytes nor 8, so that no release takes it for a counter.
    package static let sequentialIDs = Array("sequential ids".utf8)

    /// The child that opens a double barrier.
    package static let readyName = "ready"

    /// How much of a node's data ``isProgressReport(_:)`` needs.
    package static let progressBytes = 48

    /// Whether data begins as a worker's report does: JSON with sorted keys.
    package static func isProgressReport(_ data: [UInt8]) -> Bool {
        data.starts(with: #"{"done":"#.utf8) && data.drop { $0 != UInt8(ascii: ",") }.starts(with: #","state":"#.utf8)
    }

    /// Whether data is an instance of a service, in Curator's JSON.
    package static func isServiceInstance(_ data: [UInt8]) -> Bool {
        data.first == UInt8(ascii: "{") && data.firstRange(of: #""serviceType""#.utf8) != nil
    }
}
