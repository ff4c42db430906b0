import ConclaveCore

/// The sentences, facts and tables that a recipe's card shows in the console, in the order in which they were added.
struct CardContent {
    private(set) var blocks: [JSONObject] = []

    mutating func say(_ sentence: String, _ tone: RecipeCell.Tone = .soft, _ cells: RecipeCell...) {
        blocks.append(["sentence": sentence, "tone": tone.rawValue, "cells": cells])
    }

    /// Adds a caveat about something that cannot be determined from the nodes. The console shows it only in the detail
    /// view of a single recipe.
    mutating func caveat(_ sentence: String) { blocks.append(["doubt": sentence]) }

    mutating func facts(_ facts: KeyValuePairs<String, RecipeCell>) {
        blocks.append(["facts": JSONObject(facts.map { ($0.key, $0.value) })])
    }

    /// Adds a table.
    ///
    /// - Parameter folder: The node whose children the table lists. Its child count is the total number of rows, shown
    ///   or not, unless `total` is given.
    mutating func table(_ titles: [String], _ rows: [[RecipeCell]], in folder: RecipeNode?, total: Int? = nil) {
        let more = max(0, (total ?? folder?.childCount ?? 0) - rows.count)
        blocks.append(["titles": titles, "rows": rows, "more": more, "folder": folder?.path?.text])
    }

    static func counted(_ number: Int, _ noun: String) -> String { "\(number) \(noun)\(number == 1 ? "" : "s")" }
}
