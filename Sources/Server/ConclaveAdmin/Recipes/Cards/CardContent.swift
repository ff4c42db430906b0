import ConclaveCore

/// What a card shows below its title, in the order in which it was added.
struct CardContent {
    private(set) var blocks: [JSONObject] = []

    mutating func say(_ sentence: String, _ tone: RecipeCell.Tone = .soft, _ cells: RecipeCell...) {
        blocks.append(["sentence": sentence, "tone": tone.rawValue, "cells": cells])
    }

    /// Where the nodes cannot tell. Only the view of one recipe shows it.
    mutating func doubt(_ sentence: String) { blocks.append(["doubt": sentence]) }

    mutating func facts(_ facts: KeyValuePairs<String, RecipeCell>) {
        blocks.append(["facts": JSONObject(facts.map { ($0.key, $0.value) })])
    }

    /// - Parameter folder: has the rows that are not shown; it also gives their number, unless there is a `total`.
    mutating func table(_ titles: [String], _ rows: [[RecipeCell]], in folder: RecipeNode?, total: Int? = nil) {
        let more = max(0, (total ?? folder?.childCount ?? 0) - rows.count)
        blocks.append(["titles": titles, "rows": rows, "more": more, "folder": folder?.path?.text])
    }

    static func counted(_ number: Int, _ noun: String) -> String { "\(number) \(noun)\(number == 1 ? "" : "s")" }
}
