// Random edits of random trees go from one store to another and are installed, while requests fail, senders lie, chunks rot
// and the receiver restarts. Every file is then compared with its source.
#include <map>
#include <optional>
#include <random>

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include "deploy/chunks/chunk_kit_test.hpp"
#include "deploy/machine/service_folders.hpp"
#include "deploy/packages/package_fetches.hpp"
#include "testing/manual_executor.hpp"

namespace p2p {
namespace {

using namespace test_deploy;

/// By path: the type, the mode and the content.
std::map<std::string, std::string> tree_of(const fs::path& folder) {
  std::map<std::string, std::string> tree;
  for (const auto& entry : fs::recursive_directory_iterator(folder)) {
    struct stat facts{};
    EXPECT_EQ(::lstat(entry.path().c_str(), &facts), 0);
    std::string text = fmt::format("{:o} ", facts.st_mode);
    if (S_ISLNK(facts.st_mode)) text += fs::read_symlink(entry.path());
    if (S_ISREG(facts.st_mode)) {
      std::string bytes(static_cast<std::size_t>(facts.st_size), '\0');
      std::ifstream(entry.path(), std::ios::binary).read(bytes.data(), facts.st_size);
      text += fmt::format("{} names: ", facts.st_nlink) + bytes;
    }
    tree[entry.path().lexically_relative(folder)] = std::move(text);
  }
  tree.erase(std::string(deployed_mark));
  return tree;
}

class RandomUpdates {
 public:
  RandomUpdates(std::uint64_t seed, std::map<std::string, int>& seen) : random_(seed), seen_(seen) {
    for (const char* folder : {"sender", "receiver"}) fs::create_directories(temp_ / folder);
    put(source_ / "service.toml", seed % 3 == 0 ? "" : "[program]\nrun = [\"true\"]\n");
    put(source_ / "node_modules/large", random_bytes(package_piece, seed));
    for (int files = 0; files < 15; ++files) add_file();
  }

  void update() {
    for (std::size_t edits = 1 + below(3); edits > 0; --edits) edit_source();
    const Packed package = packed(source_);
    upload(sender_, package);
    const std::optional<std::map<std::string, std::string>> tampered = disturb_receiver();
    const ino_t before = inode_of(installed_ / "node_modules/large");
    const ServiceFolders::Change change = deliver(package.hash);
    if (!change.was_changed) {  // the edits have cancelled out
      ASSERT_TRUE(folders_.install("web", package.hash, false, receiver_, true));
    } else if (tampered) {
      ++seen_["an edit with the same size and time"];
      ASSERT_FALSE(change.kept.empty());
      EXPECT_TRUE(tree_of(change.kept) == *tampered);
    }
    if (before != 0 && before == inode_of(installed_ / "node_modules/large"))
      ++seen_["a file was taken over"];
    EXPECT_TRUE(tree_of(installed_) == tree_of(source_));
    EXPECT_EQ(names_in(temp_ / "services/.deploy/new") + names_in(temp_ / "services/.deploy/swap"), "");
  }

 private:
  std::size_t below(std::size_t limit) { return random_() % limit; }
  static ino_t inode_of(const fs::path& file) {
    struct stat facts{};
    return ::lstat(file.c_str(), &facts) == 0 ? facts.st_ino : 0;
  }

  fs::path new_path() {
    const std::string long_name(120, 'n');
    const std::vector<std::string> folders{"", "lib/", "lib/a b/", "node_modules/x/",
                                           "lib/" + long_name + '/'};
    const fs::path path = source_ / fmt::format("{}file-\xff{}", folders[below(folders.size())], ++names_);
    fs::create_directories(path.parent_path());
    return path;
  }
  void add_file() {
    files_.push_back(new_path());
    put(files_.back(), random_bytes(below(4) == 0 ? 0 : below(40'000), random_()));
  }

  /// Of the same size and time.
  void flip_byte(const fs::path& file) {
    const auto time = fs::last_write_time(file);
    std::fstream stream(file, std::ios::binary | std::ios::in | std::ios::out);
    const auto offset = static_cast<std::streamoff>(below(fs::file_size(file)));
    const int byte = stream.seekg(offset).get();
    stream.seekp(offset).put(static_cast<char>(~byte));
    stream.close();
    fs::last_write_time(file, time);
  }

  void edit_source() {
    const auto file = files_.begin() + static_cast<std::ptrdiff_t>(below(files_.size()));
    switch (below(8)) {
      case 0: return add_file();
      case 1: return fs::permissions(*file, static_cast<fs::perms>(std::array{0600, 0644, 0755}[below(3)]));
      case 2: return put(*file, content(*file).insert(below(fs::file_size(*file) + 1), "a line\n"));
      case 3: return flip_byte(fs::is_empty(*file) ? source_ / "node_modules/large" : *file);
      case 4: {
        const fs::path renamed = new_path();
        return fs::rename(std::exchange(*file, renamed), renamed);
      }
      case 5:  // a file becomes a folder
        fs::remove(*file);
        *file /= "inside";
        return put(*file, "inside");
      case 6:  // or a link
        fs::remove(*file);
        fs::create_symlink((source_ / "service.toml").lexically_relative(file->parent_path()), *file);
        break;
      default: fs::remove(*file);
    }
    files_.erase(file);
    add_file();
  }

  /// Returns the installed tree if it has been edited.
  std::optional<std::map<std::string, std::string>> disturb_receiver() {
    if (!fs::exists(installed_)) return std::nullopt;
    const std::vector<fs::path> chunks = chunk_files(temp_ / "receiver");
    const std::size_t choice = below(6);
    if (choice == 0 && !chunks.empty()) {
      ++seen_["a stored chunk was damaged"];
      flip_byte(chunks[below(chunks.size())]);
    } else if (choice == 1) {  // a crash while the files were being linked
      ++seen_["an installation was interrupted"];
      fs::create_directories(temp_ / "services/.deploy/new/web");
      fs::create_hard_link(installed_ / "node_modules/large", temp_ / "services/.deploy/new/web/large");
    } else if (choice == 2) {
      flip_byte(installed_ / "node_modules/large");
      return tree_of(installed_);
    }
    return std::nullopt;
  }

  void respond(Result<std::string> response, PackageSources::Done done) {
    const std::size_t fault = below(8);
    if (fault == 0) {
      ++seen_["a request failed"];
      response = fail(Errc::node_unreachable, "unreachable");
    } else if (fault == 1 && response && !response->empty()) {
      ++seen_["a response was damaged"];
      (*response)[below(response->size())] ^= 1;
    }
    loop_.post(
        [response = std::move(response), done = std::move(done)]() mutable { done(std::move(response)); });
  }

  PackageSources sources() {
    return {
        .nodes = [] { return std::vector<std::string>{"worker", "coordinator"}; },
        .read = [this](const std::string&, const std::string& hash, std::uint64_t offset,
                       auto done) { respond(sender_.read(hash, offset), std::move(done)); },
        .is_coordinator = [](const std::string& node) { return node == "coordinator"; },
        .read_index =
            [this](const std::string& node, const std::string& hash, auto done) {
              EXPECT_EQ(node, "coordinator");
              respond(sender_.read_index(hash), std::move(done));
            },
        .read_chunks = [this](const std::string&, const std::string& hash, const ChunkRequest& request,
                              auto done) { respond(sender_.read_chunks(hash, request), std::move(done)); }};
  }

  ServiceFolders::Change deliver(const std::string& hash) {
    for (int attempt = 0; attempt < 50; ++attempt) {
      const auto change = folders_.install("web", hash, false, receiver_);
      if (change) return *change;
      EXPECT_EQ(change.error().code(), Errc::not_found) << change.error().message();
      receiver_ = PackageStore(temp_ / "receiver");
      PackageFetches fetches(loop_, receiver_, sources());
      bool has_ended = false;
      fetches.get(hash, [&](const Result<void>&) { has_ended = true; });
      const std::size_t turns = below(4) == 0 ? below(5) : 1000;
      for (std::size_t turn = 0; turn < turns && !has_ended; ++turn) loop_.run_pool();
      EXPECT_TRUE(has_ended || turns < 1000);
      if (!has_ended) ++seen_["the receiver restarted"];
      if (fs::exists(temp_ / "receiver" / (hash + ".tar"))) ++seen_["a package came whole"];
    }
    throw std::runtime_error("the package has not arrived");
  }

  std::mt19937_64 random_;
  std::map<std::string, int>& seen_;
  TempFolder temp_;
  const fs::path source_ = temp_ / "source", installed_ = temp_ / "services/web";
  std::vector<fs::path> files_;
  int names_ = 0;
  PackageStore sender_{temp_ / "sender"}, receiver_{temp_ / "receiver"};
  ServiceFolders folders_{temp_ / "services"};
  ManualClock clock_;
  ManualExecutor loop_{clock_};
};

TEST(RandomUpdates, every_file_arrives_despite_interruptions_and_damage) {
  std::map<std::string, int> seen;
  for (std::uint64_t seed = 1; seed <= 6 && !HasFailure(); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    RandomUpdates updates(seed, seen);
    for (int version = 0; version < 10 && !HasFailure(); ++version) updates.update();
  }
  EXPECT_EQ(seen.size(), 8U) << testing::PrintToString(seen);
}

}  // namespace
}  // namespace p2p
