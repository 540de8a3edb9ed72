#include "framework/folder_reports.hpp"

#include <algorithm>
#include <utility>

namespace p2p {

void FolderReports::report_problem(const std::string& folder, std::string problem) {
  ServiceSlot* const found = slots_.of_folder(folder);
  if (found == nullptr || found->problem == problem) return;
  if (!problem.empty()) log_.warn("Hosting", "{}: {}", folder, problem);
  found->problem = std::move(problem);
  publisher_.notify_changed(*found);
}

void FolderReports::report_program(const std::string& folder, std::string digest) {
  if (ServiceSlot* const found = slots_.of_folder(folder); found != nullptr)
    found->program = std::move(digest);
}

void FolderReports::report_page(const std::string& folder, bool has_page) {
  ServiceSlot* const found = slots_.of_folder(folder);
  if (found == nullptr || std::exchange(found->has_page, has_page) == has_page) return;
  publisher_.notify_changed(*found);
}

void FolderReports::mark_pending(const std::string& folder) {
  ServiceSlot* const found = slots_.of_folder(folder);
  if (found == nullptr || std::exchange(found->pending, true)) return;
  log_.info("Registry",
            "{}: its folder has changed, but reload = \"manual\" is set; load the new version with "
            "`p2p_admin service reload {}`",
            found->service, found->service);
  publisher_.notify_changed(*found);
}

void FolderReports::report_folder_problems(std::vector<std::string> problems) {
  for (const std::string& problem : problems)
    if (std::ranges::find(folder_problems_, problem) == folder_problems_.end())
      log_.warn("Hosting", "{}", problem);
  folder_problems_ = std::move(problems);
}

}  // namespace p2p
