#include "hosting/compiling/sdk_header_maker.hpp"

#include <limits>
#include <utility>

#include "base/files/read_text.hpp"
#include "base/files/transient_error.hpp"
#include "base/threads/pool_job.hpp"

namespace p2p {

SdkHeaderMaker::SdkHeaderMaker(Loop& loop, Log& log, Compiler& compiler, BuildStore store, CompileSetup setup)
    : loop_(loop), log_(log), compiler_(compiler), store_(std::move(store)), setup_(std::move(setup)) {}

std::string SdkHeaderMaker::file_for(const PreparedBuild& build, std::size_t command) const {
  const SdkHeaderUse& use = build.header;
  if (command >= use.sources.size() || !use.sources[command]) return {};
  const SdkHeader* header = use.found ? use.found.get() : header_.get();
  return header == nullptr || header->key != use.key || header->is_hidden_by(build.snapshot) ? std::string()
                                                                                             : header->file;
}

void SdkHeaderMaker::on_build(const PreparedBuild& build) {
  const SdkHeaderUse& use = build.header;
  if (use.found) header_ = use.found;
  if (use.found || use.key.empty() || use.key == making_ || use.key == failed_) return;
  if (++without_ < worth_it) return;
  without_ = 0;
  make(use.key);
}

void SdkHeaderMaker::make(const std::string& key) {
  struct Place {
    std::shared_ptr<const SdkHeader> found;  // another node was quicker
    std::string source, work, why;
  };
  making_ = key;
  const auto prepare = [store = store_, key, number = ++made_] {
    Place place;
    place.found = find_sdk_header(store, key);
    if (place.found) return place;
    auto work = store.create_work_folder(std::string(sdk_header_folder), number);
    auto source = work ? write_sdk_header_source(store, key) : work;
    if (!source) {
      place.why = source.error().message;
      if (work) store.remove_work_folder(*work);
      return place;
    }
    place.work = *std::move(work);
    place.source = *std::move(source);
    return place;
  };
  run_on_pool(loop_, alive_, prepare, [this, key](Place place) {
    if (place.found || !place.why.empty()) return on_made(key, std::move(place.found), place.why);
    compile(key, place.source, place.work);
  });
}

void SdkHeaderMaker::compile(const std::string& key, const std::string& source, const std::string& work) {
  CompileTask task{std::string(sdk_header_folder), {sdk_header_command(setup_, source, work)}, work, work};
  // Before a crowd, which it makes faster, and behind the few services that somebody may be waiting for.
  task.urgency = [this] {
    return compiler_.waiting() > worth_it ? std::numeric_limits<std::int64_t>::max() : 0;
  };
  auto done = [this, key, work, alive = std::weak_ptr(alive_)](CompileResult end) {
    if (alive.expired()) return;
    struct Made {
      std::shared_ptr<const SdkHeader> header;
      std::string why;
    };
    const auto keep = [store = store_, key, work, error = end.error] {
      Made made;
      if (error.empty()) made.header = keep_sdk_header(store, key, work);
      if (!made.header)
        made.why = (error.empty() ? "the compiler's output file is incomplete" : error) + ", see " +
                   store.write_log(std::string(sdk_header_folder), key, read_text(work + "/output-0"));
      store.remove_work_folder(work);
      return made;
    };
    run_on_pool(loop_, alive_, keep,
                [this, key](Made made) { on_made(key, std::move(made.header), made.why); });
  };
  compiler_.compile(std::move(task), [] {}, std::move(done));
}

void SdkHeaderMaker::on_made(const std::string& key, std::shared_ptr<const SdkHeader> header,
                             const std::string& why) {
  making_.clear();
  if (header) {
    header_ = std::move(header);
    return log_.debug("Hosting", "precompiled the SDK header, so services compile faster");
  }
  if (!names_transient_error(why)) failed_ = key;  // else the next builds try again
  log_.warn(
      "Hosting",
      "the SDK's header cannot be precompiled, so C++ services take longer to compile, but still work: {}",
      why);
}

}  // namespace p2p
