import ConclaveAdmin
import ConclaveArguments
import ConclaveCore
import Recipes

/// `conclave limits`: every limit with its default and the setting that changes it.
package enum LimitsTool: ToolCommand {
    static let markdown = OptionSpecification("--markdown", help: "print a Markdown page that includes the reasons")

    package static let specification = CommandSpecification(
        "limits", summary: "show the limits on sizes, counts and times", usage: "[OPTIONS]",
        examples: "conclave limits",
        details: "Prints every limit with its default and the setting that changes it.",
        options: [markdown], arguments: 0...0, statuses: [])

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let lines = arguments.has(markdown) ? LimitsPage.markdown : LimitsPage.table
        for line in lines { context.console.line(line) }
        return ExitCode.success
    }
}

/// The limits as text, made from the values that the code uses.
package enum LimitsPage {
    private static let groups = Limits.all + HTTPLimits.all + RecipeLimits.all + ToolLimits.all

    /// These limits only size batches and caches. No call fails when it reaches one, so the manual omits them.
    private static let tuning = [
        RecipeLimits.putBatch, RecipeLimits.putBatchBytes, RecipeLimits.sharedBytes, RecipeLimits.longListing,
        RecipeLimits.producers, RecipeLimits.readAhead, RecipeLimits.readAheadBytes, RecipeLimits.marks,
        RecipeLimits.knownNodes, RecipeLimits.providedParents, RecipeLimits.deletedRevisions, RecipeLimits.cachedAtOnce,
        RecipeLimits.cachedBytesAtOnce,
        RecipeLimits.checkedMembers, RecipeLimits.readBatch, RecipeLimits.readBatchBytes, RecipeLimits.pendingDeletions,
        RecipeLimits.clockReadingSeconds, HTTPLimits.filePart,
    ].map(\.name)

    /// The limits as a plain-text table for a terminal.
    static var table: [String] {
        Columns.table(
            groups.flatMap { group in
                [[group.title]] + group.limits.map { ["  " + $0.name, amount($0), $0.setting ?? ""] } + [[""]]
            }.dropLast())
    }

    /// The page `docs/reference/Limits.md`.
    package static var markdown: [String] {
        var lines = [
            "# Limits", "", "[Manual](../README.md) › Reference", "",
            "This page lists the limits that you can meet, and what happens beyond each. A name in parentheses is the "
                + "setting that changes the limit. `conclave limits` also prints the sizes of internal batches and "
                + "caches, and `conclave limits --markdown` prints this page.", "",
            "## Overview",
            "",
            "A server limits the size of requests, not of replies. Any request that it accepts also fits into the "
                + "packet to the leader, the transaction, and every server's logs and snapshots. A request that "
                + "would not fit is rejected without affecting other clients.", "",
            "A server also accepts only 60 connections from one address (`maxClientCnxns`), and bounds the "
                + "[session timeout](../library/Sessions.md#choose-the-session-timeout). Each node has a limited "
                + "supply of [sequence numbers](Safety.md#sequence-numbers).",
        ]
        for group in groups {
            let limits = group.limits.filter { !tuning.contains($0.name) }
            lines += ["", "## \(group.title)", "", "| Limit | Default | Beyond it | Why |", "|---|---|---|---|"]
            lines += limits.map { limit in
                let setting = limit.setting.map { " (`\($0)`)" } ?? ""
                return "| \(limit.name)\(setting) | \(amount(limit)) | \(limit.beyond) | \(limit.reason) |"
            }
        }
        return lines
    }

    private static func amount(_ limit: Limit) -> String {
        if limit.value == 1, limit.unit == .seconds { return "1 second" }
        guard limit.unit == .bytes else { return "\(limit.value.grouped) \(limit.unit.rawValue)" }
        for (size, unit) in [(1 << 30, "GiB"), (1 << 20, "MiB"), (1 << 10, "KiB")]
        where limit.value.isMultiple(of: size) {
            return "\(limit.value / size) \(unit)"
        }
        return "\(limit.value.grouped) bytes"
    }
}
