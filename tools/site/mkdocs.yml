# SPDX-License-Identifier: Apache-2.0
#
# The settings of `make site`. tools/manual.py adds the pages, and the navigation from docs/README.md.
site_name: dbaspot
use_directory_urls: false
theme:
  name: mkdocs
  highlightjs: false  # It would be loaded from another host. The theme's dark mode fails without it.
  navigation_depth: 3
  nav_style: dark
extra_css: [style.css]
markdown_extensions:
  - toc: {permalink: "#"}
plugins:
  - search: {separator: '[\s\-.,()]+'}
validation:
  nav: {omitted_files: ignore}
  links: {not_found: warn, anchors: warn, absolute_links: warn, unrecognized_links: warn}
