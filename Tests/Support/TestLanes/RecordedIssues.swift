internal import Testing

/// Runs a body that is meant to fail, and returns the comments of each issue instead of reporting it.
///
/// Unlike `withKnownIssue`, this leaves no mark in the summary of a run.
package func recordedIssues(of body: @concurrent @Sendable () async throws -> Void) async throws -> [String] {
    let (test, issues) = (try #require(Test.current), Heard<String>())
    let collector = IssueHandlingTrait.filterIssues { issue in
        issues.put(issue.comments.map(\.rawValue).joined(separator: "\n"))
        return false
    }
    try await collector.provideScope(for: test, testCase: .current, performing: body)
    return issues.values
}
