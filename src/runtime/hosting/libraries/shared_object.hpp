// SharedObject: the library of a service in this process, from dlopen to the end of the process or dlclose.
//
// Code that may still run, or that others may still call, must not be unmapped. So `close` looks for it:
//
//   threads that the library has started still run   everything stays as it is, also its objects
//   other libraries may have pointers to its code    its static variables are destroyed, the code stays
//   neither                                          it is closed, and normally unmapped
//
// docs/adr/0022-code-that-may-run-stays-mapped.md says why.
//
// Threads: the main loop's.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include <p2p/service.hpp>

#include "framework/service_instance.hpp"
#include "hosting/libraries/crash_line.hpp"

namespace p2p {

class SharedObject {
 public:
  /// Loads `file` and takes ownership of it. A crash in its code names `service`.
  SharedObject(std::string file, std::string_view service);
  SharedObject(SharedObject&&) = default;
  SharedObject& operator=(SharedObject&&) = delete;
  /// Closes nothing, because its code may still run.
  ~SharedObject();

  /// False: dlerror() says why.
  [[nodiscard]] bool loaded() const noexcept { return handle_ != nullptr; }
  /// Null without EXPORT_SERVICE.
  [[nodiscard]] const PluginEntry* entry() const;
  void set_service(std::string_view service);

  /// Whether threads run that it has started and that no destructor can wait for. They may use its objects.
  [[nodiscard]] bool has_detached_threads() const;
  /// Closes nothing, because threads may still run: `reason` says why. Deletes the file.
  CodeLeft keep(std::string reason);
  /// Returns what stays in memory. While that is threads, it can be called again. Deletes the file.
  CodeLeft close();
  /// Closes it, or keeps it for a `reason`, and loads the same code again, so that static variables are initialized
  /// again. Returns what stays of the old one.
  CodeLeft reopen(std::string_view service, std::string reason);

 private:
  CodeLeft close_library();

  std::string file_;
  void* handle_;
  std::unique_ptr<CodeRange> code_;
};

}  // namespace p2p
