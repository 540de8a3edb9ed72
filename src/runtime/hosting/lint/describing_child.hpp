// DescribingChild: gets the description of a service for `lint`. That runs the author's code, which may
// crash, hang or print, so it happens in a child process.
//
// The `of_` functions return the document of hosting/lint/service_description.hpp, or the error with its position if
// known. The service is loaded but not initialized.
//
// Threads: the loop's; it runs the loop until the child has ended. When the loop is stopped from outside, the
// child is killed and the result is an error.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "host/service_host.hpp"
#include "hosting/folder/service_source.hpp"
#include "hosting/hosting_result.hpp"

namespace p2p {

class DescribingChild {
 public:
  /// `service`: name of the folder; `work`: a private folder for temporary files; `limit`: time limit for
  /// loading.
  DescribingChild(Loop& loop, std::string service, std::string work, std::chrono::milliseconds limit)
      : loop_(loop), service_(std::move(service)), work_(std::move(work)), limit_(limit) {}

  /// Loads the library with the program `describer` (`p2p_admin __describe`). `shown`: the file name in
  /// messages.
  [[nodiscard]] HostingResult<Value> of_library(std::vector<std::string> describer,
                                                const std::string& library, const std::string& shown);
  /// Gets the description from the SDK for Python, with the command of `order`.
  [[nodiscard]] HostingResult<Value> of_python(const HostLaunch& launch);
  /// Starts the process as a node does, until it has sent `hello`.
  [[nodiscard]] HostingResult<Value> of_host(HostLaunch launch, ServiceSource::Kind kind);
  /// Runs the command of `launch` with further arguments, and returns the JSON object that it prints.
  [[nodiscard]] HostingResult<Value> output_of(const HostLaunch& launch,
                                               const std::vector<std::string>& arguments);
  /// All that the last `of_python` or `output_of` has received, also after an error; null if that was not JSON.
  [[nodiscard]] const Value& document() const { return document_; }

 private:
  [[nodiscard]] HostingResult<ChildResult> run(ChildSpec spec);
  /// `output`: the description it has written; `printed`: its other output.
  [[nodiscard]] HostingResult<Value> parse_result(const ChildResult& end, const std::string& output,
                                                  const std::string& printed) const;

  Loop& loop_;
  const std::string service_, work_;
  const std::chrono::milliseconds limit_;
  Value document_;
};

}  // namespace p2p
