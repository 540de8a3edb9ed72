#include "endpoints/endpoint_files.hpp"

#include <sys/stat.h>

#include "base/files/file_io.hpp"
#include "base/files/read_text.hpp"
#include "base/files/staged_file.hpp"
#include "base/json/json.hpp"
#include "base/threads/pool_job.hpp"
#include "endpoints/endpoint_formats.hpp"
#include "endpoints/nginx_unit.hpp"

namespace p2p {
namespace {

constexpr const char* saved_list_file = ".list";

Result<void> make_public_folder(const std::filesystem::path& folder) {
  if (::mkdir(folder.c_str(), 0755) == 0 ? ::chmod(folder.c_str(), 0755) == 0 : errno == EEXIST) return {};
  return system_failure(folder.string(), "creating the folder");
}

/// Returns whether a file for proxies was replaced.
Result<bool> replace_endpoint_files(const std::filesystem::path& folder, const EndpointList& list,
                                    const std::optional<EndpointList>& before, Instant now) {
  if (auto made = make_public_folder(folder); !made) return fail(made.error());
  bool has_changed = false;
  for (const EndpointFormat& format : endpoint_formats) {
    const std::string text = format.text(list);
    if (before && text == format.text(*before) && text == read_text(folder / format.file)) continue;
    Result<void> written = write_atomically(folder / format.file, text, {.mode = 0644});
    if (written && format.name == "nginx") written = NginxUnit::request_reload(folder, now);
    if (!written) return fail(written.error());
    has_changed = true;
  }
  if (auto saved = write_atomically(folder / saved_list_file, json::dump(to_response(list)), {.mode = 0644});
      !saved)
    return fail(saved.error());
  return has_changed;
}

}  // namespace

Result<EndpointList> EndpointFiles::saved() const {
  const std::string text = read_text(folder_ / saved_list_file);
  if (text.empty()) return EndpointList{};
  const Result<Value> document = json::parse(text);
  return document ? from_response<EndpointList>(*document) : fail(document.error());
}

void EndpointFiles::create_missing(const EndpointList& list) {
  if (written_) return;
  // `write` meets the same errors, and reports them.
  (void)make_public_folder(folder_);
  for (const EndpointFormat& format : endpoint_formats)
    (void)write_atomically(folder_ / format.file, format.text(list),
                           {.mode = 0644, .may_replace = false, .is_durable = false});
  write(list);
}

void EndpointFiles::write(const EndpointList& list, Done done) {
  if (wanted_ != list) wanted_ = list;
  if (done) waiting_.push_back(std::move(done));
  write_next();
}

void EndpointFiles::write_next() {
  if (is_writing_) return;
  std::vector<Done> waiting = std::exchange(waiting_, {});
  if (written_ == wanted_) {
    for (Done& done : waiting) done({});
    return;
  }
  is_writing_ = true;
  run_on_pool(
      loop_, alive_,
      [folder = folder_, list = wanted_, before = written_, now = loop_.clock().now()] {
        return replace_endpoint_files(folder, list, before, now);
      },
      [this, list = wanted_, waiting = std::move(waiting)](const Result<bool>& has_changed) mutable {
        is_writing_ = false;
        written_ = has_changed ? std::optional(std::move(list)) : std::nullopt;
        problem_ = has_changed ? "" : has_changed.error().message();
        if (has_changed.value_or(false)) changed_();
        for (Done& done : waiting) done(has_changed ? Result<void>() : fail(has_changed.error()));
        if (written_ || !waiting_.empty()) write_next();
      });
}

}  // namespace p2p
