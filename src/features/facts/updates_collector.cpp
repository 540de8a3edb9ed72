// The facts updates.*, from the lists that apt or dnf has already downloaded. Neither needs root or the network for this.
#include <algorithm>
#include <cstdlib>
#include <ctime>
#include <ranges>

#include <sys/stat.h>
#include <system/text_scan.hpp>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/files/read_text.hpp"
#include "base/text/trimmed.hpp"
#include "base/time/clock.hpp"
#include "facts/program_collectors.hpp"

namespace p2p {
namespace {

using system_service::next_line, system_service::next_word;

constexpr std::chrono::minutes update_query_limit{2}, update_retry_pause{15};

struct UpdateSurvey {
  WaitingUpdates waiting{};
  std::map<std::string, std::set<std::filesystem::path>> lists{};  // the files of each repository
  std::string gap{};                                               // why there may be further updates
  bool is_of_dnf = false, has_security_data = false;
};

bool is_security_release(std::string_view release) {
  return std::ranges::any_of(std::array{"Suite", "Codename", "Label"}, [&](const char* field) {
    const std::string_view name = labelled_value(release, field);
    return name.ends_with("security") || name.ends_with("-Security");
  });
}

Result<UpdateSurvey> survey_apt(const CollectorSettings& settings, const CollectOrder& order) {
  const Result<std::string> targets =
      output_of_program({"apt-get", "indextargets", "--no-release-info", "--format",
                         "list $(FILENAME) $(METAKEY) $(DESCRIPTION)", "Created-By: Packages"},
                        settings, order);
  if (!targets) return fail(targets.error());
  UpdateSurvey survey;
  std::set<std::string> security_lists;
  bool has_index = false;
  for (std::string_view rest = *targets; !rest.empty();) {
    std::string_view line = next_line(rest);
    if (line.starts_with("W: Unable to read") && line.contains("sources"))
      survey.gap = fact_key_part(line.substr(3));
    if (next_word(line) != "list") continue;
    const std::string_view file = next_word(line), key = next_word(line);
    const std::string prefix(
        file.substr(0, file.rfind("Packages") + std::string_view("Packages").size() - key.size()));
    std::string release;
    bool is_present = false;
    for (const std::filesystem::path& path : folder_entries(std::filesystem::path(file).parent_path())) {
      if (!path.native().starts_with(prefix)) continue;
      if (::access(path.c_str(), R_OK) != 0) return system_failure(path.native(), "open");
      survey.lists[prefix].insert(path);
      if (path.native().ends_with("Release")) release = read_text(path);
      is_present = is_present || path.native().starts_with(file);
    }
    has_index = has_index || is_present;
    if (is_security_release(release)) security_lists.emplace(trimmed(line));
    // apt does not download an empty list, and usually none for the architecture "all".
    const std::string entry = ' ' + std::string(key) + '\n';
    const bool is_expected =
        release.contains(entry) && !release.contains(" 0" + entry) && !key.contains("binary-all");
    if (!survey.lists.contains(prefix) || (is_expected && !is_present))
      survey.gap = "apt lacks the list" + fact_key_part(line) + "; run `apt-get update`";
  }
  if (!has_index)
    return fail(Errc::unavailable, "apt has no package lists that the node can read; run `apt-get update`");
  // Refreshing an unchanged, unsigned repository leaves no trace, so any sign of a successful refresh counts for it.
  std::set<std::filesystem::path> signs{settings.root / "var/lib/apt/periodic/update-success-stamp"};
  for (const auto& [prefix, files] : survey.lists) signs.insert(files.begin(), files.end());
  for (auto& [prefix, files] : survey.lists)
    if (!files.contains(prefix + "InRelease")) files = signs;
  const Result<DpkgPackages> installed = read_dpkg_packages(settings.root);
  if (!installed) return fail(installed.error());
  std::vector<std::string> argv{"apt-cache", "policy", "--"};
  for (const auto& [name, package] : *installed) argv.push_back(name);
  const Result<std::string> policy = output_of_program(argv, settings, order, update_query_limit);
  if (!policy) return fail(policy.error());
  survey.has_security_data = !security_lists.empty();
  survey.waiting = updates_in_apt_policy(*policy, security_lists);
  return survey;
}

/// The folders are named REPOSITORY-HASH.
std::set<std::filesystem::path> dnf_caches(const std::filesystem::path& root) {
  std::set<std::filesystem::path> folders = folder_entries(root / "var/cache/dnf");
  folders.merge(folder_entries(root / "var/cache/libdnf5"));
  return folders;
}

bool has_update_program(const CollectorSettings& settings, const char* name) {
  return std::ranges::any_of(std::views::split(settings.search_path, ':'), [&](const auto& folder) {
    return ::access((std::filesystem::path(std::string_view(folder)) / name).c_str(), X_OK) == 0;
  });
}

/// dnf 5 writes its log and a copy of root's cache into the home folder, which the node's account lacks. Each survey gets a
/// new one, because --cacheonly would keep using an old copy.
class DnfHome {
 public:
  DnfHome() {
    for (const char* folder : {"/var/tmp", "/tmp"})  // the second one is often in memory
      if (std::string name = folder + std::string("/p2p_admin-dnf-XXXXXX");
          path_.empty() && ::mkdtemp(name.data()) != nullptr)
        path_ = name;
  }
  DnfHome(const DnfHome&) = delete;
  DnfHome& operator=(const DnfHome&) = delete;
  ~DnfHome() {
    std::error_code ignored;
    if (!path_.empty()) std::filesystem::remove_all(path_, ignored);
  }
  /// Empty if it could not be made.
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  std::string path_;
};

/// From 5.4 on, even a query locks system-repo.lock: it would wait for installations, delay them, and fail where it cannot
/// create the file. A survey that overlaps an installation is repeated anyway. Earlier releases refuse the option.
bool locks_for_queries(std::string_view version_text) {
  std::string_view line = next_line(version_text);
  if (next_word(line) != "dnf5" || next_word(line) != "version") return false;
  const std::string_view version = next_word(line);
  return std::ranges::none_of(std::array{"5.0.", "5.1.", "5.2.", "5.3."},
                              [&](const char* earlier) { return version.starts_with(earlier); });
}

/// With --cacheonly, dnf reads root's cache for any user.
Result<UpdateSurvey> survey_dnf(const CollectorSettings& settings, const CollectOrder& order) {
  if (rpm_stamp(settings.root).empty())
    return fail(Errc::unavailable, "/var/lib/rpm has no database that the node can read");
  // To dnf, a database that it cannot read may look like one without packages.
  if (const auto rpm = output_of_program(
          {"rpm", "--query", "--all", "--nodigest", "--nosignature", "--queryformat", R"(\t)"}, settings,
          order);
      !rpm || !rpm->contains('\t'))
    return fail(Errc::unavailable, "rpm lists no packages; check that `rpm -qa` works for the node's user");
  const DnfHome home;
  std::vector<std::string> command{"dnf"};
  const auto dnf = [&](std::vector<std::string> argv) {
    argv.insert(argv.begin(), command.begin(), command.end());
    return output_of_program(argv, settings, order, update_query_limit, home.path());
  };
  if (!home.path().empty()) command.push_back("--setopt=logdir=" + home.path());
  if (has_update_program(settings, "dnf5") &&
      locks_for_queries(
          output_of_program({"dnf", "--version"}, settings, order, update_query_limit, home.path())
              .value_or("")))
    command.emplace_back("--setopt=skip_system_repo_lock=1");
  command.insert(command.end(), {"--cacheonly", "--quiet", "--setopt=*.skip_if_unavailable=0",
                                 "--setopt=*.repo_gpgcheck=0"});
  const Result<std::string> enabled = dnf({"repolist"});
  if (!enabled) return fail(enabled.error());
  UpdateSurvey survey{.is_of_dnf = true};
  for (const std::filesystem::path& folder : dnf_caches(settings.root))
    if (const std::string name = folder.filename(), id = name.substr(0, name.rfind('-'));
        enabled->contains('\n' + id + ' '))
      for (const std::filesystem::path& file : folder_entries(folder / "repodata")) {
        survey.lists[id].insert(file);
        survey.has_security_data |= file.filename().native().contains("updateinfo");
      }
  if (survey.lists.empty())
    return fail(Errc::unavailable, "dnf has no package lists that the node can read; run `dnf makecache`");
  std::vector<std::string> query{"repoquery", "--upgrades", "--queryformat", "update %{name}\n"};
  for (std::set<std::string>* names : {&survey.waiting.all, &survey.waiting.security}) {
    const Result<std::string> text = dnf(query);
    if (!text) return fail(text.error());
    for (std::string_view rest = *text; !rest.empty();)
      if (std::string_view line = next_line(rest); next_word(line) == "update")
        names->emplace(next_word(line));
    if (names->empty()) break;
    query.emplace_back("--security");
  }
  return survey;
}

/// Of the repository that was refreshed longest ago. When a server confirms that a list is current, dnf sets its modification
/// time. apt keeps the server's time there, but changes the inode.
std::int64_t lists_age_hours(const UpdateSurvey& survey) {
  const std::time_t now = std::time(nullptr);
  std::time_t oldest = now;
  for (const auto& [repository, files] : survey.lists) {
    std::time_t newest = 0;
    for (const std::filesystem::path& path : files)
      if (struct stat file{}; ::lstat(path.c_str(), &file) == 0)
        newest = std::max(newest, (survey.is_of_dnf ? file.st_mtim : file.st_ctim).tv_sec);
    if (newest != 0) oldest = std::min(oldest, newest);
  }
  return (now - oldest) / 3600;
}

Collected update_facts(const UpdateSurvey& survey) {
  Collected found{.facts = {{"updates.lists_age_hours", lists_age_hours(survey)}}};
  if (!survey.gap.empty()) found.stale["updates"] = survey.gap;
  const auto add = [&](const char* count, const char* list, const std::set<std::string>& names) {
    if (names.empty() && !survey.gap.empty()) return;
    found.facts[count] = names.size();
    const Array items = name_list(names);
    if (!names.empty() && items.back() != Value(*names.rbegin()))
      found.stale[list] = "the list is too long for a fact, and is incomplete";
    found.facts[list] = items;
  };
  add("updates.count", "updates.packages", survey.waiting.all);
  add("updates.security_count", "updates.security", survey.waiting.security);
  if (!survey.has_security_data && !survey.waiting.all.empty())
    found.stale["updates.security_count"] = found.stale["updates.security"] =
        "no repository has security data";
  return found;
}

class UpdatesCollector {
 public:
  explicit UpdatesCollector(CollectorSettings settings) : settings_(std::move(settings)) {}

  Result<Collected> operator()(const CollectOrder& order) {
    const bool has_dnf = has_update_program(settings_, "dnf");
    const bool uses_apt = !dpkg_stamp(settings_.root).empty() && has_update_program(settings_, "apt-get") &&
                          (!has_dnf || read_text(settings_.root / "etc/os-release").contains("debian"));
    if (!uses_apt && !has_dnf) return Collected();
    const auto now = SystemClock().now();
    if (!stamp_) {
      stamp_ = inputs_stamp();
      due_ = now + settings_.updates_delay;
    }
    bool is_due = (!survey_ || !*survey_ || !(*survey_)->gap.empty()) && (order.is_requested || now >= due_);
    // No round starts this collector while it runs, so it must notice the changes of that time itself.
    while (!order.is_stopping) {
      const std::string stamp = inputs_stamp();
      if (!std::exchange(is_due, false) && stamp == stamp_) break;
      stamp_ = stamp;
      survey_ = uses_apt ? survey_apt(settings_, order) : survey_dnf(settings_, order);
      due_ = now + update_retry_pause;
      if (SystemClock().now() > now + Collector::time_limit) break;
    }
    if (!survey_) return Collected();
    if (!*survey_) return fail(survey_->error());
    return update_facts(**survey_);
  }

 private:
  [[nodiscard]] std::string inputs_stamp() const {
    const std::filesystem::path& root = settings_.root;
    std::string stamp = dpkg_stamp(root) + rpm_stamp(root);
    for (const char* folder : {"var/lib/apt/lists", "etc/apt", "etc/apt/sources.list.d",
                               "etc/apt/preferences.d", "etc/dnf", "etc/yum.repos.d"})
      for (const std::filesystem::path& path : folder_entries(root / folder))
        if (path.filename() != "partial") stamp += change_stamp(path);
    for (const std::filesystem::path& folder : dnf_caches(root))
      stamp += change_stamp(folder / "repodata/repomd.xml");
    return stamp;
  }

  CollectorSettings settings_;
  std::optional<std::string> stamp_;
  std::optional<Result<UpdateSurvey>> survey_;
  Instant due_;  // of the first survey, or of the next one after a failure
};

}  // namespace

Collector updates_collector(const CollectorSettings& settings) {
  return {.groups = {"updates"}, .collect = UpdatesCollector(settings), .is_background = true};
}

}  // namespace p2p
