import ConclaveLibC
import Foundation

extension Thread {
    /// Starts a thread with a large stack and a low priority, which does not hold up the tests of real servers.
    static func startComputing(_ body: @escaping @Sendable () -> Void) {
        let thread = Thread {
            giveWay()
            body()
        }
        thread.qualityOfService = .utility
        thread.stackSize = 8 << 20
        thread.start()
    }

    /// Lowers the priority of the calling thread with setpriority(2), which acts per thread on Linux. On Darwin the
    /// thread's quality of service has the same effect.
    private static func giveWay() {
        #if os(Linux)
        // Beside a busy process, a thread gets a quarter of a processor at this value, but only a seventieth at 19.
        // A refusal costs nothing but time.
        _ = setpriority(__priority_which_t(PRIO_PROCESS.rawValue), 0, 5)
        #endif
    }
}
