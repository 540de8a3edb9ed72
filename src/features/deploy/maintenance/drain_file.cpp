#include "deploy/maintenance/drain_file.hpp"

#include <cerrno>
#include <filesystem>

#include <fcntl.h>
#include <unistd.h>

#include "base/json/json.hpp"
#include "deploy/cluster_files.hpp"

namespace p2p {

DrainFile::DrainFile(const StateDir& state, const std::string& home)
    : state_(state), name_(home + '/' + lasting_drain_file.file_name()) {
  const Result<Secret> text = state_.read(name_);
  if (!text && text.error().code() == Errc::not_found) return;
  const Value stored = text ? json::parse(text->reveal()).value_or(Value()) : Value();
  saved_ =
      Record{stored["complete"] == Value(true), Acceptance::read(stored["accept"]).value_or(Acceptance())};
}

Result<void> DrainFile::save(const std::optional<Record>& record) {
  if (record == saved_) return {};
  Result<void> stored = record ? state_.write(name_, json::dump(Value{{"complete", record->is_complete},
                                                                      {"accept", record->accept.to_value()}}))
                               : remove();
  if (stored) saved_ = record;
  return stored;
}

/// Unlike a write, it also works on a full disk.
Result<void> DrainFile::remove() const {
  const std::filesystem::path file = state_.path() / name_, folder = file.parent_path();
  if (::unlink(file.c_str()) != 0) {
    if (errno == ENOENT) return {};
    return system_failure(file.native(), "unlink");
  }
  const UniqueFd opened(::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return sync_file(opened.get(), folder.native());
}

}  // namespace p2p
