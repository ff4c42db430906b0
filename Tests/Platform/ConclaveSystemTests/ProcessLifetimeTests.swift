import Foundation
import Synchronization
import TestLanes
import Testing

@testable import ConclaveSystem

@Suite(.live) struct ProcessLifetimeTests {
    @Test("No process can start until a new descriptor is marked close-on-exec")
    func closedOnExec() {
        let ends = FileDescriptor.openClosedOnExec { ends in
            #expect(pipe(&ends) == 0)
            let canStart = OneShot<Bool>()
            // If the thread does not start, the expectation below fails.
            try? ThreadHandle(name: "spawn") { canStart.fire(Spawn.lock.withLockIfAvailable { _ in } != nil) }.join()
            #expect(canStart.value == false)
        }
        for end in ends {
            #expect(fcntl(end, F_GETFD) == FD_CLOEXEC)
            close(end)
        }
    }

    @Test("A descriptor that cannot be opened leaves its error in errno")
    func failedOpen() {
        let (numbers, error) = (FileDescriptor.openClosedOnExec { $0[0] = dup(-1) }, errno)
        #expect(numbers == [-1, -1] && error == EBADF)
    }
}
