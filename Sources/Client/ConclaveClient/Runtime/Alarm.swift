/// A callback that has been scheduled and can still be cancelled.
package struct Alarm: Sendable {
    /// Releases the callback without calling it, unless it has been called or is being called now.
    package let cancel: @Sendable () -> Void

    package init(cancel: @escaping @Sendable () -> Void) { self.cancel = cancel }
}
