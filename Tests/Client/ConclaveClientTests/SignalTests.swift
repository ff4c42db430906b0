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

    @Test(
        "A service that restarts after errors ends if its error followed a signal, and runs again if it did not",
        arguments: [true, false])
    func restart(isSignalled: Bool) async {
        if isSignalled {
            await #expect(processExitsWith: .success) {
                #expect(await Self.runsOfRestartedService(signal: SIGTERM) == 1)
            }
        } else {
            await #expect(processExitsWith: .success) { #expect(await Self.runsOfRestartedService(signal: nil) == 3) }
        }
    }

    @Test("A signal that a skipped call has reported does not skip the call after it")
    func reportedOnce() async {
        await #expect(processExitsWith: .success) {
            #expect(await Self.runsOfRestartedService(signal: SIGTERM) == 1)
            #expect(await Self.runsOfRestartedService(signal: nil) == 3)
        }
    }

    /// Starts a failing service up to three times, until a call returns normally.
    private static func runsOfRestartedService(signal: Int32?) async -> Int {
        var runs = 0
        for _ in 0..<3 {
            let result: Void? = try? await withEnsembleClient(connectingTo: servers, stopsOnSignal: true) { _ in
                runs += 1
                if let signal {
                    kill(getpid(), signal)
                    try? await until { false }
                }
                throw CleanupFailure()
            }
            if result != nil { break }
        }
        return runs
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
