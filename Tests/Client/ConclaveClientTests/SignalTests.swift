import ConclaveClient
import ConclaveSystem
import Foundation
import Synchronization
import TestLanes
import Testing

/// Signals belong to a whole process, so each of these tests runs in a process of its own.
@Suite("Stopping on a signal", .live, .blocking)
struct SignalTests {
    private struct CleanupFailure: Error {}

    /// No test makes a request, so the client never connects.
    private static let servers = "127.0.0.1:1"

    @Test("With stopsOnSignal, SIGTERM and SIGINT cancel the body, and withEnsembleClient returns normally")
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

    @Test("After a stop signal, withEnsembleClient still throws a body's error that is not a cancellation")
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
        "A service that restarts after errors stops if the error followed a signal, and restarts otherwise",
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

    @Test("A stop signal skips only one later withEnsembleClient call, and the calls after that run normally")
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

    @Test("Signals are handled only during a call with stopsOnSignal, so a later SIGTERM kills the process")
    func onlyWhenAsked() async {
        await #expect(processExitsWith: .signal(SIGTERM)) {
            try await withEnsembleClient(connectingTo: Self.servers, stopsOnSignal: true) { _ in }
            try await withEnsembleClient(connectingTo: Self.servers) { _ in
                kill(getpid(), SIGTERM)
                try await until { false }
            }
        }
    }

    /// Waits until the process handles SIGTERM itself, or until it no longer does.
    private static func untilHandled(_ isHandled: Bool = true) async throws {
        try await until {
            var action = sigaction()
            sigaction(SIGTERM, nil, &action)
            return (action.sa_flags & Int32(truncatingIfNeeded: SA_SIGINFO) != 0) == isHandled
        }
    }

    @Test("One signal ends all present and later waits for a shutdown, and the signals stay handled after it")
    func waiting() async {
        await #expect(processExitsWith: .success) {
            async let first: Void = waitForShutdownSignal()
            async let second: Void = waitForShutdownSignal()
            try await Self.untilHandled()
            kill(getpid(), SIGINT)
            _ = try await (first, second)
            try await waitForShutdownSignal()
            try await Self.untilHandled()
        }
    }

    @Test("A repeated SIGTERM kills a process whose work is still finishing after the wait for a shutdown")
    func secondSignal() async {
        await #expect(processExitsWith: .signal(SIGTERM)) {
            async let wait: Void = waitForShutdownSignal()
            try await Self.untilHandled()
            kill(getpid(), SIGTERM)
            try await wait
            try await until { kill(getpid(), SIGTERM) != 0 }
        }
    }

    @Test("A cancelled wait for a shutdown throws, and restores the handlers of the signals")
    func cancelledWait() async {
        await #expect(processExitsWith: .success) {
            let wait = Task { try await waitForShutdownSignal() }
            try await Self.untilHandled()
            wait.cancel()
            await #expect(throws: CancellationError.self) { try await wait.value }
            try await Self.untilHandled(false)
        }
    }

    @Test("Inside stopsOnSignal, a signal ends the wait for a shutdown and also cancels the body")
    func besideStopsOnSignal() async {
        await #expect(processExitsWith: .success) {
            try await withEnsembleClient(connectingTo: Self.servers, stopsOnSignal: true) { _ in
                let wait = Task { try await waitForShutdownSignal() }
                kill(getpid(), SIGTERM)
                try await wait.value
                try await until { Task.isCancelled }
            }
        }
    }

    /// Takes SIGTERM as Vapor does.
    private static func takeSignal() -> any DispatchSourceSignal {
        let source = DispatchSource.makeSignalSource(signal: SIGTERM)
        source.resume()
        signal(SIGTERM, SIG_IGN)
        return source
    }

    private static func warnings(in result: ExitTest.Result?) -> Int? {
        result.map { String(decoding: $0.standardErrorContent, as: UTF8.self).ranges(of: "ignores SIGTERM").count }
    }

    @Test("Calls that find another handler of SIGTERM warn once")
    func earlierHandler() async {
        let result = await #expect(processExitsWith: .success, observing: [\.standardErrorContent]) {
            signal(SIGTERM) { _ in }
            for _ in 0..<2 { try await withEnsembleClient(connectingTo: Self.servers, stopsOnSignal: true) { _ in } }
        }
        #expect(Self.warnings(in: result) == 1)
    }

    @Test("A wait for a shutdown warns when a web framework takes SIGTERM later")
    func laterHandler() async {
        await #expect(processExitsWith: .success) {
            let errors = Pipe()
            StandardError.replacement.withLock { [output = errors.fileHandleForWriting.fileDescriptor] in
                $0 = FileDescriptor(rawValue: output)
            }
            async let _ = waitForShutdownSignal()
            try await Self.untilHandled()
            // This returns only when the first listener has noted its handler.
            _ = try ShutdownSignals.listen()
            let source = Self.takeSignal()
            defer { source.cancel() }
            var reader = pollfd(fd: errors.fileHandleForReading.fileDescriptor, events: Int16(POLLIN), revents: 0)
            try await until { poll(&reader, 1, 0) > 0 }
            let warning = String(decoding: errors.fileHandleForReading.availableData, as: UTF8.self)
            #expect(warning.contains("ignores SIGTERM"))
        }
    }

    @Test("Nested and repeated calls do not take the library's own handler for another one")
    func noOtherHandler() async {
        let result = await #expect(processExitsWith: .success, observing: [\.standardErrorContent]) {
            for _ in 0..<2 {
                try await withEnsembleClient(connectingTo: Self.servers, stopsOnSignal: true) { _ in
                    try await withEnsembleClient(connectingTo: Self.servers, stopsOnSignal: true) { _ in }
                }
            }
        }
        #expect(Self.warnings(in: result) == 0)
    }

    @Test("A repeated SIGTERM kills a service that ignores its cancellation")
    func repeated() async {
        await #expect(processExitsWith: .signal(SIGTERM)) {
            try await withEnsembleClient(connectingTo: Self.servers, stopsOnSignal: true) { _ in
                try await Task { try await until { kill(getpid(), SIGTERM) != 0 } }.value
            }
        }
    }
}
