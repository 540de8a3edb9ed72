#include "cli/commands/deploy/chunk_upload.hpp"

#include <future>
#include <set>
#include <span>

#include <fmt/format.h>

#include "cli/output/cells.hpp"
#include "deploy/chunks/chunk_batch.hpp"

namespace p2p {
namespace {

/// More than one is needed if a stored chunk was damaged, or another coordinator has taken over.
constexpr int max_upload_rounds = 4;

class ChunkUpload {
 public:
  ChunkUpload(CliContext& cli, PackageSender& sender, const LocalPackage& package)
      : cli_(cli), sender_(sender), package_(package) {}

  Result<bool> run() {
    for (int round = 0;; ++round) {
      const Result<std::vector<Chunk>> missing = send_index();
      if (!missing && round == 0 && is_unknown_route(missing.error())) return false;
      if (!missing) return fail(missing.error());
      if (round == 0) reused_bytes_ = size_without(*missing);
      if (missing->empty()) return true;
      if (round == max_upload_rounds) return sender_.not_stored();
      if (auto sent = send_chunks(*missing); !sent) return fail(sent.error());
    }
  }

  [[nodiscard]] std::string summary() const {
    if (new_bytes_ == 0) return fmt::format("upload: the node already had all {}\n", shown(package_.size));
    return fmt::format("upload: reused {} of {}; sent {}, compressed to {}\n", shown(reused_bytes_),
                       shown(package_.size), shown(new_bytes_), shown(sent_bytes_));
  }

 private:
  struct Batch {
    std::string bytes;
    std::size_t chunks = 0;
  };

  static std::string shown(std::size_t bytes) { return text_of_bytes(static_cast<double>(bytes)); }
  static bool is_unknown_route(const Error& error) {
    return error.code() == Errc::not_found || error.code() == Errc::method_not_allowed;
  }

  /// The node names a chunk once, however often the package contains it.
  [[nodiscard]] std::size_t size_without(const std::vector<Chunk>& missing) const {
    std::set<ChunkId> ids;
    for (const Chunk& chunk : missing) ids.insert(chunk.id);
    std::size_t size = 0;
    for (const Chunk& chunk : package_.chunks) size += ids.contains(chunk.id) ? 0 : chunk.size;
    return size;
  }

  /// Returns the chunks that the node lacks; none once it has verified the package.
  Result<std::vector<Chunk>> send_index() {
    show_package_step(cli_, new_bytes_ == 0 ? "comparing with earlier versions" : "verifying the package");
    const Result<Value> response = sender_.send({.method = "PUT",
                                                 .target = fmt::format("/packages/{}/index", package_.hash),
                                                 .body = write_chunk_list(package_.chunks)},
                                                longest_package_check);
    if (!response) return fail(response.error());
    std::vector<Chunk> missing;
    if ((*response)["complete"] == Value(true)) return missing;
    const Value& numbers = (*response)["missing"];
    if (!numbers.is_array() || numbers.size() == 0 || numbers.size() > package_.chunks.size())
      return sender_.not_stored();
    for (const Value& number : numbers.as_array()) {
      if (number.kind() != Value::Kind::integer || number.as_int() < 0 ||
          number.as_int() >= std::ssize(package_.chunks))
        return sender_.not_stored();
      missing.push_back(package_.chunks[static_cast<std::size_t>(number.as_int())]);
    }
    return missing;
  }

  /// Another thread compresses the next batch while one is being sent.
  Result<void> send_chunks(std::span<const Chunk> chunks) {
    std::size_t total = new_bytes_;
    for (const Chunk& chunk : chunks) total += chunk.size;
    Result<Batch> batch = make_batch(chunks);
    while (batch && batch->chunks > 0) {
      show_package_progress(cli_, "uploading", new_bytes_, total);
      for (const Chunk& chunk : chunks.first(batch->chunks)) new_bytes_ += chunk.size;
      sent_bytes_ += batch->bytes.size();
      chunks = chunks.subspan(batch->chunks);
      auto next =
          std::async(std::launch::async | std::launch::deferred, &ChunkUpload::make_batch, this, chunks);
      const Result<Value> stored =
          sender_.send({.method = "PUT", .target = "/package-chunks", .body = std::move(batch->bytes)},
                       longest_package_piece);
      if (!stored) return fail(stored.error());
      batch = next.get();
    }
    return batch ? Result<void>() : fail(batch.error());
  }

  /// Of the first of `chunks`.
  [[nodiscard]] Result<Batch> make_batch(std::span<const Chunk> chunks) const {
    ChunkCodec codec;
    Batch batch;
    for (const Chunk& chunk : chunks) {
      if (batch.chunks == max_batch_chunks || batch.bytes.size() >= full_batch_bytes) break;
      const Result<std::string> bytes = package_.archive.read(chunk.offset, chunk.size);
      const Result<std::string> frame = bytes ? codec.compress(*bytes) : bytes;
      if (!frame) return fail(frame.error());
      add_to_batch(batch.bytes, *frame);
      ++batch.chunks;
    }
    return batch;
  }

  CliContext& cli_;
  PackageSender& sender_;
  const LocalPackage& package_;
  std::size_t reused_bytes_ = 0;
  std::size_t new_bytes_ = 0, sent_bytes_ = 0;  // before and after compression
};

}  // namespace

Result<bool> upload_chunks(CliContext& cli, PackageSender& sender, const LocalPackage& package) {
  ChunkUpload upload(cli, sender, package);
  Result<bool> is_uploaded = upload.run();
  show_package_step(cli, {});
  if (is_uploaded && *is_uploaded) cli.terminal.note(upload.summary());
  return is_uploaded;
}

}  // namespace p2p
