// Names the service that has crashed the node. A fault in the code of a service ends the whole process; a
// signal handler then writes one last line to stderr and the log file, so that the operator knows which
// service to remove:
//
//   p2p_admin: SIGSEGV in the code of service shop
//   p2p_admin: SIGABRT, called by the code of service shop
//
// In a JSON log the line is an object with a timestamp. Text lines have no time, because converting to local
// time is not async-signal-safe.
//
// The handler looks up the program counter, and then the addresses on the stack, in a table of loaded
// libraries. It only uses async-signal-safe functions, and then lets the signal take its default action: the
// process ends, with a core file if enabled. There is no cost for calls.
//
// The table is global, because a signal handler gets no context of ours.
//
// Threads: `CodeRange` any; the handler runs on the thread that crashed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace p2p {

/// Registers the code of a loaded library under the name of its service, for the lifetime of this object.
/// Only `most` libraries can be registered at once; further ones are not named in crashes.
class CodeRange {
 public:
  static constexpr std::size_t most = 512;

  /// `library`: the handle from dlopen. Do not close it before this object is destroyed, unless it stays mapped.
  CodeRange(void* library, std::string_view service);
  CodeRange(const CodeRange&) = delete;
  CodeRange& operator=(const CodeRange&) = delete;
  ~CodeRange();

  /// Whether the first of these return addresses that is in the code of any service is in this one.
  [[nodiscard]] bool is_innermost_of(std::span<void* const> frames) const;
  /// The code stays in memory: crashes are attributed to it until the process ends.
  void keep() { slot_ = most; }

 private:
  std::size_t slot_ = most;
  std::uintptr_t begin_ = 0, end_ = 0;
};

/// Sets the log file that the handler opens and appends to; empty: only stderr. Call it from one thread,
/// again whenever the log file changes. Paths over 4 KiB are ignored.
void set_crash_log(const std::string& file, bool json);

/// Installs the signal handler; call it on the node's main thread. Does nothing in builds with a sanitizer,
/// whose own report says more.
void install_crash_handler();

}  // namespace p2p
