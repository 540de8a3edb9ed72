// SdkHeaderMaker: has the SDK's header precompiled (sdk_header.hpp) as soon as enough services need it, and says which
// commands use it. Until it is there, or if the compiler cannot make it, services are compiled without it. So a single
// new service does not wait for it.
//
// Threads: the loop's own. Lifetime: of the Compiler.
#pragma once

#include <memory>
#include <string>

#include "base/log/log.hpp"
#include "hosting/compiling/compiler.hpp"
#include "hosting/folder/examination.hpp"

namespace p2p {

class SdkHeaderMaker {
 public:
  /// Making it takes as long as it saves for two services.
  static constexpr int worth_it = 3;

  SdkHeaderMaker(Loop& loop, Log& log, Compiler& compiler, BuildStore store, CompileSetup setup);
  SdkHeaderMaker(const SdkHeaderMaker&) = delete;
  SdkHeaderMaker& operator=(const SdkHeaderMaker&) = delete;

  /// Call it when this build has been given to the compiler.
  void on_build(const PreparedBuild& build);
  /// The file for the command with this number; empty: without it.
  [[nodiscard]] std::string file_for(const PreparedBuild& build, std::size_t command) const;

 private:
  void make(const std::string& key);
  void compile(const std::string& key, const std::string& source, const std::string& work);
  void on_made(const std::string& key, std::shared_ptr<const SdkHeader> header, const std::string& why);

  Loop& loop_;
  Log& log_;
  Compiler& compiler_;
  BuildStore store_;
  CompileSetup setup_;
  std::shared_ptr<const SdkHeader> header_;  ///< the one that was made or found last
  std::string making_, failed_;              ///< keys
  int without_ = 0;                          ///< builds that would have used it
  std::uint64_t made_ = 0;                   ///< how often
  std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
