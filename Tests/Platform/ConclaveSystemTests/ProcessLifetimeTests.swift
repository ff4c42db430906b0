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

    @Test("The parent-exit handler runs when the parent's process id changes, and not before")
    func parentExit() async throws {
        let answers = Mutex<[Int32]>([7, 7, 1])
        let unread = OneShot<Int>()
        try ParentProcess.onExit(of: 7, currentParent: { answers.withLock { $0.removeFirst() } }) {
            unread.fire(answers.withLock { $0.count })
        }
        #expect(try await unread.wait() == 0)
    }

    @Test("A stopped child process is not reported as ended, and can still be killed")
    func stoppedChild() async throws {
        let child = try ChildProcess(["sleep", "600"])
        #expect(child.signal(.stop))
        var information = siginfo_t()
        #expect(waitid(P_PID, id_t(child.processID), &information, WSTOPPED | WNOWAIT) == 0)
        #expect(child.status == nil)
        #expect(child.signal(.kill))
        #expect(await child.wait() == .signalled(.kill))
    }
}
