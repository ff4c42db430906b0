/// The former name of ``DistributedSemaphore``.
@available(*, deprecated, renamed: "DistributedSemaphore")
public typealias Semaphore = DistributedSemaphore

/// The former name of ``SharedConfiguration``. It clashes with the name of swift-configuration's module.
@available(*, deprecated, renamed: "SharedConfiguration")
public typealias Configuration = SharedConfiguration
