// `ConclaveCore` may not import Foundation, and this is the lowest module that every user of a client links.
public import ConclaveCore

#if canImport(FoundationEssentials)
public import FoundationEssentials
#else
public import Foundation
#endif

extension ZooKeeperError: LocalizedError {
    /// The same text as `description`, which Foundation then uses for `localizedDescription`. It is not translated.
    public var errorDescription: String? { description }
}
