# Puts the page into one HTML document, and that into a C++ source:
#   cmake -D FILES=elements.js,words.js,... -D OUTPUT=document.cc -P embed.cmake
#
# The modules become one script, in this order: each after those that it imports. So their top-level
# names must be unique, as in a unity build. The page's security policy allows only this script and
# this style sheet, by their hashes.
set(folder ${CMAKE_CURRENT_LIST_DIR})

# A SHA-256 as in a Content-Security-Policy: 32 bytes in base64.
function(policy_hash text result)
  set(digits ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/)
  string(SHA256 hex "${text}")
  string(APPEND hex 00)  # fills up the last three bytes
  set(encoded "")
  foreach(start RANGE 0 60 6)
    string(SUBSTRING ${hex} ${start} 6 bytes)
    foreach(shift 18 12 6 0)
      math(EXPR digit "(0x${bytes} >> ${shift}) & 63")
      string(SUBSTRING ${digits} ${digit} 1 digit)
      string(APPEND encoded ${digit})
    endforeach()
  endforeach()
  string(REGEX REPLACE ".$" "=" encoded ${encoded})
  set(${result} "'sha256-${encoded}'" PARENT_SCOPE)
endfunction()

set(script "\n")
string(REPLACE "," ";" files "${FILES}")
foreach(file IN LISTS files)
  file(READ ${folder}/${file} text)
  string(REGEX REPLACE "\nimport [^;]*;" "" text "\n${text}")
  string(REPLACE "\nexport " "\n" text "${text}")
  string(APPEND script "${text}")
endforeach()
file(READ ${folder}/style.css style)
policy_hash("${script}" script_hash)
policy_hash("${style}" style_hash)
set(policy "default-src 'none'; script-src ${script_hash}; style-src ${style_hash}; \
img-src data:; connect-src 'self'; base-uri 'none'; form-action 'none'")

file(READ ${folder}/index.html document)
# replace(TEXT NEW): fails if the document does not contain the text.
function(replace old new)
  string(FIND "${document}" "${old}" at)
  if(at EQUAL -1)
    message(FATAL_ERROR "index.html must contain: ${old}")
  endif()
  string(REPLACE "${old}" "${new}" text "${document}")
  set(document "${text}" PARENT_SCOPE)
endfunction()
replace("<meta charset=\"utf-8\">" "<meta charset=\"utf-8\">
<meta http-equiv=\"Content-Security-Policy\" content=\"${policy}\">")
replace("<link rel=\"stylesheet\" href=\"style.css\">" "<style>${style}</style>")
replace("<script type=\"module\" src=\"main.js\"></script>" "<script type=\"module\">${script}</script>")

file(SIZE ${folder}/../../lessons/recorded.gz lessons_size)
file(READ ${folder}/../../lessons/recorded.gz lessons HEX)
string(REGEX REPLACE "(..)" "\\\\x\\1" lessons ${lessons})

file(WRITE ${OUTPUT} "// Made by raft/service/page/embed.cmake.
#include <coracle/raft/service/page/document.h>
#include <coracle/raft/service/page/page.h>

namespace coracle::raft::service_detail {

const std::string_view kDocument = R\"document(${document})document\";
const std::string_view kRecordedLessons(\"${lessons}\", ${lessons_size});
// Browsers ignore the last rule in the document itself.
const std::string_view kPagePolicy = R\"policy(${policy}; frame-ancestors 'none')policy\";

}  // namespace coracle::raft::service_detail
")
