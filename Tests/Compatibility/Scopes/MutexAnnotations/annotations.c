// On Linux a contended `Mutex` of Swift 6.3 changes hands in a library that the thread sanitizer does not see into, which would
// make every contended lock a race. The linker puts these around the two calls, and nothing is suppressed.

#if defined(__linux__) && __has_feature(thread_sanitizer)
#include <sanitizer/tsan_interface.h>
#else
#define __tsan_acquire(mutex)
#define __tsan_release(mutex)
#endif

#if defined(__linux__)
#define SWIFT __attribute__((swiftcall))
#define SELF __attribute__((swift_context))

SWIFT void __real_$s15Synchronization12_MutexHandleV9_lockSlowyys6UInt32VF(unsigned thread, SELF void *mutex);
SWIFT void __real_$s15Synchronization12_MutexHandleV11_unlockSlowyyF(SELF void *mutex);

SWIFT void __wrap_$s15Synchronization12_MutexHandleV9_lockSlowyys6UInt32VF(unsigned thread, SELF void *mutex) {
    __real_$s15Synchronization12_MutexHandleV9_lockSlowyys6UInt32VF(thread, mutex);
    __tsan_acquire(mutex);
}

SWIFT void __wrap_$s15Synchronization12_MutexHandleV11_unlockSlowyyF(SELF void *mutex) {
    __tsan_release(mutex);
    __real_$s15Synchronization12_MutexHandleV11_unlockSlowyyF(mutex);
}
#endif
