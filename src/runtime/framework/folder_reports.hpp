// FolderReports: what hosting has found in the services folder, as far as it does not start or stop a service.
// The node shows it to operators.
//
// Threads: the main loop.
#pragma once

#include <string>
#include <vector>

#include "framework/service_publisher.hpp"
#include "framework/slot_table.hpp"

namespace p2p {

class FolderReports {
 public:
  FolderReports(const SlotTable& slots, ServicePublisher& publisher, Log& log)
      : slots_(slots), publisher_(publisher), log_(log) {}

  /// A problem in the folder that does not keep the service from running. An empty text clears it.
  void report_problem(const std::string& folder, std::string problem);
  /// A digest of the folder's program as it was loaded last, by which nodes compare theirs.
  void report_program(const std::string& folder, std::string digest);
  /// Whether the folder has a page for browsers.
  void report_page(const std::string& folder, bool has_page);
  /// The folder has changed, but the service is reloaded only on the operator's command.
  void mark_pending(const std::string& folder);

  /// All problems in the services folder that belong to no service. New ones are logged.
  void report_folder_problems(std::vector<std::string> problems);
  [[nodiscard]] const std::vector<std::string>& folder_problems() const noexcept { return folder_problems_; }

  /// How many services are being compiled, or were since the compilers last had nothing to do.
  struct Compiling {
    std::size_t done = 0, total = 0;
  };
  void report_compiling(Compiling progress) noexcept { compiling_ = progress; }
  [[nodiscard]] Compiling compiling() const noexcept { return compiling_; }

 private:
  const SlotTable& slots_;
  ServicePublisher& publisher_;
  Log& log_;
  std::vector<std::string> folder_problems_;
  Compiling compiling_;
};

}  // namespace p2p
