#include "hosting/libraries/service_threads.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <memory>
#include <mutex>
#include <new>
#include <optional>
#include <span>
#include <unordered_set>

#include <dlfcn.h>
#include <pthread.h>
#include <unwind.h>

#if defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
#define P2P_SANITIZER_STARTS_THREADS
// NOLINTNEXTLINE(bugprone-reserved-identifier): the sanitizer's name for what ours replaces
extern "C" int __interceptor_pthread_create(pthread_t*, const pthread_attr_t*, void* (*)(void*), void*);
#endif
#endif

extern "C" const char __executable_start, etext;  // NOLINT: the linker's names for the bounds of the code

namespace p2p {
namespace {

using ThreadFunction = void* (*)(void*);

struct StartedThread {
  static constexpr std::size_t most_frames = 64;

  ThreadFunction run = nullptr;
  void* argument = nullptr;
  std::optional<pthread_t> id;                // as soon as it runs
  std::array<void*, most_frames> creators{};  // return addresses, the innermost first; then its creator's
  std::size_t frames = 0;

  void add(void* address) {
    if (frames < creators.size()) creators[frames++] = address;
  }
  void inherit(const StartedThread& creator) {
    for (void* address : std::span(creator.creators).first(creator.frames)) add(address);
  }
};

struct StartedThreads {
  std::mutex lock;
  std::unordered_set<const StartedThread*> running;

  void insert(const StartedThread* thread) {
    const std::scoped_lock held(lock);
    running.insert(thread);
  }
  void erase(const StartedThread* thread) {
    const std::scoped_lock held(lock);
    running.erase(thread);
  }
};

/// Never destroyed, since threads may outlive main().
StartedThreads& started_threads() {
  static StartedThreads& all = *new StartedThreads;
  return all;
}

thread_local const StartedThread* this_thread = nullptr;  // NOLINT: inherited by the threads that it starts

/// Collects the frames from the caller of pthread_create to the next one in this program: what a service calls
/// may make the node start a thread, which is the node's.
struct CreatorFrames {
  StartedThread& thread;
  const void* caller;
  bool caller_found = false;
};

bool is_in_this_program(std::uintptr_t address) {
  return address >= reinterpret_cast<std::uintptr_t>(&__executable_start) &&  // NOLINT: linker's symbols
         address < reinterpret_cast<std::uintptr_t>(&etext);                  // NOLINT
}

_Unwind_Reason_Code add_frame(_Unwind_Context* frame, void* data) {
  auto& frames = *static_cast<CreatorFrames*>(data);
  const std::uintptr_t address = _Unwind_GetIP(frame);
  void* const pointer = reinterpret_cast<void*>(address);  // NOLINT: an address is what we have
  frames.caller_found = frames.caller_found || pointer == frames.caller;
  if (!frames.caller_found) return _URC_NO_REASON;
  if (is_in_this_program(address)) return _URC_END_OF_STACK;
  frames.thread.add(pointer);
  return _URC_NO_REASON;
}

/// Its destructor also runs when pthread_exit ends the thread.
class RunningThread {
 public:
  explicit RunningThread(StartedThread* thread) : thread_(thread) {
    this_thread = thread;
    const std::scoped_lock held(started_threads().lock);
    thread->id = ::pthread_self();
  }
  RunningThread(const RunningThread&) = delete;
  RunningThread& operator=(const RunningThread&) = delete;
  ~RunningThread() {
    this_thread = nullptr;
    started_threads().erase(thread_.get());
  }

 private:
  std::unique_ptr<StartedThread> thread_;
};

void* run_thread(void* argument) {
  auto* thread = static_cast<StartedThread*>(argument);
  const RunningThread running(thread);
  return thread->run(thread->argument);
}

/// Call it with the lock held, without which the thread may end meanwhile.
bool is_detached(const StartedThread& thread) {
  pthread_attr_t attributes;
  if (!thread.id || ::pthread_getattr_np(*thread.id, &attributes) != 0) return true;  // not known yet
  int state = PTHREAD_CREATE_DETACHED;
  ::pthread_attr_getdetachstate(&attributes, &state);
  ::pthread_attr_destroy(&attributes);
  return state == PTHREAD_CREATE_DETACHED;
}

/// pthread_create of libc, or of the sanitizer.
int create_thread(pthread_t* id, const pthread_attr_t* attributes, ThreadFunction run, void* argument) {
#ifdef P2P_SANITIZER_STARTS_THREADS
  return __interceptor_pthread_create(id, attributes, run, argument);
#else
  static const auto next = reinterpret_cast<decltype(&::pthread_create)>(  // NOLINT: dlsym returns void*
      ::dlsym(RTLD_NEXT, "pthread_create"));
  return next(id, attributes, run, argument);
#endif
}

int create_recorded_thread(pthread_t* id, const pthread_attr_t* attributes, ThreadFunction run,
                           void* argument, const void* caller) {
  std::unique_ptr<StartedThread> thread(new (std::nothrow) StartedThread);
  if (thread == nullptr) return EAGAIN;
  thread->run = run;
  thread->argument = argument;
  CreatorFrames frames{*thread, caller};
  _Unwind_Backtrace(&add_frame, &frames);
  if (this_thread != nullptr) thread->inherit(*this_thread);
  started_threads().insert(thread.get());
  const int error = create_thread(id, attributes, &run_thread, thread.get());
  if (error != 0)
    started_threads().erase(thread.get());
  else
    (void)thread.release();  // RunningThread deletes it
  return error;
}

}  // namespace

RunningThreads running_threads(const CodeRange& code) {
  StartedThreads& all = started_threads();
  const std::scoped_lock held(all.lock);
  RunningThreads found;
  for (const StartedThread* thread : all.running) {
    if (!code.is_innermost_of(std::span(thread->creators).first(thread->frames))) continue;
    ++found.all;
    if (is_detached(*thread)) ++found.detached;
  }
  return found;
}

}  // namespace p2p

/// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
extern "C" __attribute__((visibility("default"))) int pthread_create(pthread_t* id,
                                                                     const pthread_attr_t* attributes,
                                                                     void* (*run)(void*),
                                                                     void* argument) noexcept {
  return p2p::create_recorded_thread(id, attributes, run, argument, __builtin_return_address(0));
}
