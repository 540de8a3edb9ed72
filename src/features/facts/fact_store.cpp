#include "facts/fact_store.hpp"

#include <algorithm>
#include <cerrno>
#include <limits>

#include <sys/stat.h>
#include <system/text_scan.hpp>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/files/read_text.hpp"
#include "base/files/staged_file.hpp"
#include "base/threads/pool_job.hpp"
#include "state/node_id.hpp"

namespace p2p {
namespace {

std::filesystem::path fact_file(const std::filesystem::path& folder, const std::string& id,
                                std::size_t part) {
  return folder / (id + '.' + std::string(MachineFacts::part_names[part]));
}

/// Removes the file if the part is unknown.
Result<void> write_fact_file(const std::filesystem::path& path, const FactSetPtr& set,
                             const MachineFacts& facts) {
  if (set == nullptr)
    return ::unlink(path.c_str()) == 0 || errno == ENOENT ? Result<void>()
                                                          : system_failure(path.native(), "unlink");
  if (::mkdir(path.parent_path().c_str(), 0700) != 0 && errno != EEXIST)
    return system_failure(path.parent_path().native(), "mkdir");
  const auto time = std::chrono::duration_cast<std::chrono::seconds>(facts.as_of.time_since_epoch());
  return write_atomically(path,
                          std::to_string(time.count()) + ' ' + set->digest() +
                              (set->digest().empty() ? "" : ' ' + std::to_string(facts.version)) + '\n' +
                              set->text(),
                          {.is_durable = false});
}

}  // namespace

void FactStore::load() {
  std::error_code error, ignored;
  for (std::filesystem::directory_iterator at(folder_, error), end; !error && at != end;
       at.increment(error)) {
    const std::string id = at->path().stem(), extension = at->path().extension();
    if (extension.starts_with(".partial-")) std::filesystem::remove(at->path(), ignored);
    for (std::size_t part = 0; part < MachineFacts::part_names.size(); ++part) {
      if (!is_node_id(id) || at->path() != fact_file(folder_, id, part)) continue;
      if (const Result<void> loaded = load_file({id, part}); !loaded) {
        log_.warn("Facts", "{} is damaged: {}; these facts are unknown until {} reports them again",
                  at->path().native(), loaded.error().message(), id);
        unsaved_.emplace(id, part);
      }
    }
  }
  if (error && error != std::errc::no_such_file_or_directory)
    log_.warn("Facts",
              "{} cannot be read: {}; the facts of machines that are off stay unknown until those machines "
              "return; make this folder readable for the node's user, and restart the node",
              folder_.native(), error.message());
}

Result<void> FactStore::load_file(const File& file) {
  constexpr std::size_t max_heading = 100;
  const auto& [id, part] = file;
  const std::string text = read_text(fact_file(folder_, id, part), FactSet::max_bytes + max_heading);
  std::string_view rest = text, heading = system_service::next_line(rest);
  const std::chrono::seconds as_of(system_service::next_number(heading));
  const std::string_view digest = system_service::next_word(heading);
  if (!text.contains('\n') || as_of.count() == 0 || as_of.count() > std::numeric_limits<std::uint32_t>::max())
    return fail(Errc::invalid_params, "the first line is invalid");
  const FactSetPtr shared = packages_with(digest);
  Result<FactSetPtr> set =
      shared != nullptr && shared->text() == rest ? shared : FactSet::parse(std::string(rest));
  if (!set) return fail(std::move(set.error()));
  if ((*set)->digest() != digest) return fail(Errc::invalid_params, "the checksum is wrong");
  machines_[id].parts[part] = *std::move(set);
  if (part != MachineFacts::general) return {};
  machines_[id].as_of = WallTime(as_of);
  const std::int64_t version = system_service::next_number(heading);  // release 1.2.0 writes none
  machines_[id].version = static_cast<std::uint64_t>(version > 0 ? version : as_of.count() * 1000);
  note_change(id);
  return {};
}

void FactStore::note_change(const std::string& id) {
  changes_.erase(std::exchange(change_of_[id], ++change_count_));
  changes_.emplace(change_count_, id);
}

FactSetPtr FactStore::packages_with(std::string_view digest) const {
  for (const auto& [id, machine] : machines_)
    if (const FactSetPtr& set = machine.parts[MachineFacts::packages];
        set != nullptr && set->digest() == digest)
      return set;
  return nullptr;
}

MachineFacts FactStore::of(std::string_view id) const {
  const auto found = machines_.find(id);
  return found == machines_.end() ? MachineFacts() : found->second;
}

void FactStore::put(const std::string& id, MachineFacts facts) {
  MachineFacts& stored = machines_[id];
  if (FactSetPtr& packages = facts.parts[MachineFacts::packages];
      packages != stored.parts[MachineFacts::packages]) {
    if (FactSetPtr shared = packages == nullptr ? nullptr : packages_with(packages->digest()))
      packages = std::move(shared);
    unsaved_.emplace(id, MachineFacts::packages);
  }
  unsaved_.emplace(id, MachineFacts::general);
  stored = std::move(facts);
  note_change(id);
}

void FactStore::keep_only(const std::function<bool(const std::string& id)>& belongs) {
  std::erase_if(machines_, [&](const auto& machine) {
    if (belongs(machine.first)) return false;
    if (const auto change = change_of_.extract(machine.first)) changes_.erase(change.mapped());
    unsaved_.insert({{machine.first, MachineFacts::general}, {machine.first, MachineFacts::packages}});
    return true;
  });
}

void FactStore::save(Job done) {
  if (is_saving_) return waiting_.push_back(std::move(done));
  if (unsaved_.empty()) return done();
  std::map<File, MachineFacts> files;
  for (const File& file : std::exchange(unsaved_, {})) files.emplace(file, of(file.first));
  is_saving_ = true;
  run_on_pool(
      loop_, alive_,
      [folder = folder_, files = std::move(files)] {
        std::map<File, std::string> failures;
        for (const auto& [file, facts] : files)
          if (auto written = write_fact_file(fact_file(folder, file.first, file.second),
                                             facts.parts[file.second], facts);
              !written)
            failures.emplace(file, written.error().message());
        return failures;
      },
      [this, done = std::move(done)](const std::map<File, std::string>& failures) mutable {
        saved(failures);
        for (Job& next : std::exchange(waiting_, {})) save(std::move(next));
        done();
      });
}

void FactStore::saved(const std::map<File, std::string>& failures) {
  is_saving_ = false;
  for (const auto& [file, why] : failures) unsaved_.insert(file);
  if (!failures.empty() && failure_.empty())
    log_.warn("Facts",
              "facts cannot be saved: {}; the node keeps them in memory and will retry; check that the state "
              "directory is writable and has free space",
              failures.begin()->second);
  failure_ = failures.empty() ? "" : failures.begin()->second;
}

}  // namespace p2p
