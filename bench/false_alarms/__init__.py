"""Does a healthy cluster under stress fence a node or fail over?"""
