import ConclaveClient
import Foundation
import TestLanes
import Testing

/// Signals belong to a whole process, so each of these tests runs in a process of its own.
@Suite("Stopping on a signal", .live)
struct SignalTests {
    private struct CleanupFailure: Error {}

    /// No test makes a request, so the client never connects.
    private static let servers = "127.0.0.1:1"

    @Test("SIGTERM and SIGINT cancel the body, and the call returns")
    func stops() async {
        await #expect(processExitsWith: .success) {
            for signal in [SIGTERM, SIGINT] {
                try await withEnsembleClient(connectingTo: Self.servers, stopsOnSignal: true) { _ in
                    kill(getpid(), signal)
                    try await until { false }
                }
            }
        }
    }

    @Test("An error other than the cancellation is still thrown")
    func ownError() async {
        await #expect(processExitsWith: .success) {
            await #expect(throws: CleanupFailure.self) {
                try await withEnsembleClient(connectingTo: Self.servers, stopsOnSignal: true) { _ in
                    kill(getpid(), SIGTERM)
                    do { try await until { false } } catch { throw CleanupFailure() }
                }
            }
        }
    }

    @Test("The library takes no signal unless it is asked to, and none after the call")
    func onlyWhenAsked() async {
        await #expect(processExitsWith: .signal(SIGTERM)) {
            try await withEnsembleClient(connectingTo: Self.servers, stopsOnSignal: true) { _ in }
            try await withEnsembleClient(connectingTo: Self.servers) { _ in
                kill(getpid(), SIGTERM)
                try await until { false }
            }
        }
    }

    @Test("A repeated signal ends a service that ignores its cancellation")
    func repeated() async {
        await #expect(processExitsWith: .signal(SIGTERM)) {
            try await withEnsembleClient(connectingTo: Self.servers, stopsOnSignal: true) { _ in
                try await Task { try await until { kill(getpid(), SIGTERM) != 0 } }.value
            }
        }
    }
}
