type Audience = { readonly chats: readonly string[]; readonly users?: readonly string[] | undefined }

/** Reports whether a user may press in one of the configured chats. A private chat has the ID of its user. */
export function mayPress({ users = [] }: Audience, chatId: number, userId: number): boolean {
  return chatId > 0 ? userId === chatId : users.includes(String(userId))
}

/** Asks for a list of users if a chat is a group or channel, because Telegram lets every member press. */
export function findButtonProblem({ chats, users }: Audience): string | undefined {
  const sharedChat = chats.find((chat) => /^[-@]/.test(chat))
  if (sharedChat === undefined || users !== undefined) return undefined
  return `the chat ${sharedChat} is a group or channel: set \`users\` to the numeric IDs of those who may press its buttons`
}
