#include "runner/crash_reports.hpp"

#include <algorithm>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <vector>

#include <elf.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include "base/files/read_text.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

/// A program that keeps crashing must not fill the disk.
struct CrashReportKind {
  std::string_view noun;
  bool (*matches)(const fs::path& file);
  std::size_t max_kept;
};

bool is_jvm_report(const fs::path& file) {
  return file.filename().string().contains("hs_err_pid") && file.extension() == ".log";
}

bool is_core_dump(const fs::path& file) {
  if (!file.filename().string().contains("core")) return false;
  Elf64_Ehdr header{};
  const std::string head = read_text(file.string(), sizeof header);
  std::memcpy(&header, head.data(), std::min(head.size(), sizeof header));
  return head.starts_with(ELFMAG) && header.e_type == ET_CORE;
}

constexpr CrashReportKind crash_report_kinds[] = {{"crash report", &is_jvm_report, 5},
                                                  {"core dump", &is_core_dump, 1}};

/// Sorted by name.
std::vector<fs::path> crash_reports_in(const fs::path& folder, const CrashReportKind& kind) {
  std::vector<fs::path> files;
  std::error_code error, ignored;
  for (fs::directory_iterator at(folder, error), end; !error && at != end; at.increment(error))
    if (fs::is_regular_file(at->symlink_status(ignored)) && kind.matches(at->path()))
      files.push_back(at->path());
  std::ranges::sort(files);
  return files;
}

/// A unit's folders are separate mounts, between which a file cannot be renamed.
std::error_code move_crash_report(const fs::path& from, const fs::path& to) {
  for (const fs::path& folder : {to.parent_path().parent_path(), to.parent_path()})
    (void)::mkdir(folder.c_str(), S_IRWXU);  // a failure shows below
  std::error_code error, ignored;
  fs::rename(from, to, error);
  if (error != std::errc::cross_device_link) return error;
  fs::copy_file(from, to, fs::copy_options::overwrite_existing, error);
  fs::remove(error ? to : from, ignored);
  return error;
}

}  // namespace

CrashFiles crash_files_in(const std::string& directory) {
  CrashFiles files;
  std::error_code ignored;
  for (const CrashReportKind& kind : crash_report_kinds)
    for (const fs::path& file : crash_reports_in(directory, kind))
      files[file] = fs::last_write_time(file, ignored);
  return files;
}

std::string keep_crash_reports(const std::string& directory, const CrashFiles& before,
                               const std::string& folder, WallTime at) {
  const auto now = at.time_since_epoch() / std::chrono::milliseconds(1);
  std::string text;
  std::error_code ignored;
  for (const CrashReportKind& kind : crash_report_kinds) {
    std::string outcome;
    for (const fs::path& file : crash_reports_in(directory, kind)) {
      if (before.contains(file) && before.at(file) == fs::last_write_time(file, ignored)) continue;
      const fs::path kept = fs::path(folder) / fmt::format("{}-{}", now, file.filename().string());
      const std::error_code error = move_crash_report(file, kept);
      outcome = error ? fmt::format("could not be kept in {}: {}", folder, error.message())
                      : "is in " + kept.string();
    }
    if (outcome.empty()) continue;
    text += fmt::format("; its {} {}", kind.noun, outcome);
    const std::vector<fs::path> all = crash_reports_in(folder, kind);
    for (std::size_t i = 0; i + kind.max_kept < all.size(); ++i)
      fs::remove(all[i], ignored);  // the next crash tries again
  }
  return text;
}

}  // namespace p2p
