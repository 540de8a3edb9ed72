#include "state/state_dir.hpp"

// StateDir::write_together. The new files are staged first, so that a full disk is noticed while nothing has changed.
// Then all changes are written into one file, `unfinished.json`: from then on they will happen. They are made one by one,
// and that file is removed. If it is still there later, they are made again. Repeating some does no harm, so it does not
// matter where the last attempt ended.

#include <cstdint>
#include <utility>

#include "base/files/staged_file.hpp"
#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

constexpr std::string_view changes_file = "unfinished.json";
constexpr std::int64_t changes_format = 1;

Secret text_of_changes(std::span<const FileChange> changes) {
  Value list = Value::array();
  for (const FileChange& change : changes) {
    Value row{{"name", change.name}};
    if (change.bytes) row.set("bytes", base64url(change.bytes->reveal()));
    list.push_back(std::move(row));
  }
  return Secret(json::dump(Value{{"format", changes_format}, {"changes", std::move(list)}}) + "\n");
}

std::unexpected<Error> unusable_changes(const std::string& reason) {
  return fail(Errc::unavailable, "is damaged (" + reason + "); restore the state directory from a backup");
}

Result<std::vector<FileChange>> changes_of_text(std::string_view text) {
  const auto document = json::parse(text, {.string = StateDir::max_file_bytes});
  if (!document) return unusable_changes(document.error().message());
  const Value &version = (*document)["format"], &list = (*document)["changes"];
  if (version.kind() == Value::Kind::integer && version != Value(changes_format))
    return fail(Errc::unavailable,
                "was written by a newer p2p_admin; start that version once, so that it finishes its "
                "interrupted update of the state directory");
  if (!list.is_array()) return unusable_changes("no list of changes");
  std::vector<FileChange> changes;
  for (const Value& row : list.as_array()) {
    const Value &name = row["name"], &bytes = row["bytes"];
    if (!name.is_string()) return unusable_changes("a change without a name");
    FileChange& change = changes.emplace_back(FileChange{.name = name.as_string(), .bytes = {}});
    if (row.find("bytes") == nullptr) continue;
    auto content = bytes.is_string() ? from_base64url(bytes.as_string()) : std::nullopt;
    if (!content) return unusable_changes("the content of " + change.name);
    change.bytes.emplace(*std::move(content));
  }
  return changes;
}

}  // namespace

Result<void> StateDir::write_together(std::span<const FileChange> changes) const {
  const auto held = lock();
  if (!held) return fail(held.error());
  if (auto finished = finish_changes_locked(); !finished) return finished;
  for (const FileChange& change : changes) {  // what cannot work is refused now, since it could not be undone
    const auto at = locate(change.name, false);
    if (!at && at.error().code() != Errc::not_found) return fail(at.error());
  }
  const Secret text = text_of_changes(changes);
  if (text.size() > max_file_bytes)
    return fail(Errc::too_large, path_.native() + ": cannot save changes of more than 16 MiB at once");
  std::vector<StagedFile> staged;
  for (const FileChange& change : changes) {
    if (!change.bytes) continue;
    const auto place = locate(change.name, true);
    if (!place) return fail(place.error());
    Result<StagedFile> file = StagedFile::write(place->folder.get(), place->path, change.bytes->reveal());
    if (!file) return fail(std::move(file.error()));
    staged.push_back(*std::move(file));
  }
  const auto at = locate(changes_file, false);
  if (!at) return fail(at.error());
  if (auto decided = replace(*at, text.reveal()); !decided) return decided;
  auto next = staged.begin();
  for (const FileChange& change : changes)
    if (auto made = change.bytes ? (next++)->publish() : remove(change.name); !made) return made;
  return remove(changes_file);
}

Result<void> StateDir::finish_changes() const {
  const auto held = lock();
  if (!held) return fail(held.error());
  return finish_changes_locked();
}

Result<void> StateDir::finish_changes_locked() const {
  const auto text = read(changes_file);
  if (!text && text.error().code() == Errc::not_found) return {};
  if (!text) return fail(text.error());
  const auto changes = changes_of_text(text->reveal());
  if (!changes)
    return fail(Errc::unavailable, (path_ / changes_file).native() + ": " + changes.error().message());
  for (const FileChange& change : *changes) {
    if (!change.bytes) {
      if (auto removed = remove(change.name); !removed) return removed;
      continue;
    }
    const auto at = locate(change.name, true);
    if (!at) return fail(at.error());
    if (auto written = replace(*at, change.bytes->reveal()); !written) return written;
  }
  return remove(changes_file);
}

}  // namespace p2p
